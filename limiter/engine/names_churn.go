package engine

// The requests of one customer can bring different plans all the time, as from two APIs. Its name then churns. Not every request
// may cause a write, but the name must end with the plan of the last one. So while a name churns, every node postpones its
// writes. A node then also writes after a take that agrees with the record, because another node may be about to write an earlier
// plan. Each node writes for the last time churnDelay after its last take, so the last write of all has the last plan.

import (
	"cmp"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/memory"
	"weir/internal/records/names"
	"weir/policy"
)

// A name churns after churnChanges changes by any nodes, until it has had none for churnPause.
const (
	churnChanges = 8
	churnPause   = 15 * time.Second
	churnDelay   = 3 * time.Second
	// maxChurns is how many names a node with 1 GiB of memory watches. The changes of further names are written at once.
	maxChurns = 1 << 15
)

// churns has the names that have changed lately. A name is the replicated record of one customer's period, with its last plan. It
// churns if requests bring different plans all the time, and its writes are then postponed.
type churns struct {
	// churning is the number of entries with enough changes to churn. While it is 0, takes need no lock.
	churning atomic.Int32

	mu sync.Mutex // mu protects byPeriod and its entries.
	// byPeriod has the recent changes and the postponed write of each name, by its customer and period.
	byPeriod map[periodID]*churn
}

// periodID identifies the record of a name, which describes one period of one customer.
type periodID struct {
	fingerprint uint64 // fingerprint is the hash of the bucket and the customer's key, which is the same in all periods.
	// label distinguishes the period from the customer's other periods. It is usually the period's end, in Unix seconds.
	label int64
}

func periodIDOf(n names.Name) periodID { return periodID{n.Fingerprint(), n.Label()} }

// churn is the recent history of one name, with its postponed write.
type churn struct {
	changes   int       // changes counts the changes since the last pause of churnPause. The name churns from churnChanges on.
	changedAt time.Time // changedAt is the time of the last change, by the engine's wall clock.

	// postponed is the name as this node's last take has left it, until its last write. It is "" if no write is due.
	postponed names.Name
	expires   time.Time // expires is when the record of postponed expires.
	// takenAt is the time of that take, by time.Now, which timers follow. The last write comes churnDelay after it, so that the
	// latest take among all nodes is written last.
	takenAt  time.Time
	hasTimer bool // hasTimer is true while a timer runs that will write postponed, so that no second one is started.
}

func (c *churn) hasPaused(now time.Time) bool { return now.Sub(c.changedAt) >= churnPause }

// noteChange counts a record that replaces another one of the same period.
func (e *Engine) noteChange(n names.Name) {
	now := e.Now()
	q := &e.churns
	q.mu.Lock()
	defer q.mu.Unlock()
	c := q.byPeriod[periodIDOf(n)]
	if c == nil {
		if len(q.byPeriod) >= memory.Scale(maxChurns, e.Cluster.Records().Memory().Own()) {
			return
		}
		c = new(churn)
		q.byPeriod[periodIDOf(n)] = c
	}
	if c.hasPaused(now) {
		q.forgetChanges(c)
	}
	c.changes++
	c.changedAt = now
	if c.changes == churnChanges {
		q.churning.Add(1)
	}
}

// forgetChanges resets the changes of a name, so that it no longer counts as churning. The caller must hold q.mu.
func (q *churns) forgetChanges(c *churn) {
	if c.changes >= churnChanges {
		q.churning.Add(-1)
	}
	c.changes = 0
}

// ConfirmName notes a take that has changed nothing in the name of its period. That matters only if the name churns.
func (e *Engine) ConfirmName(b *policy.Bucket, n names.Name, now time.Time) {
	if e.churns.churning.Load() > 0 {
		n = cmp.Or(e.Names.Written(n, now.Unix()), n)
		e.postponeName(n, expiryOf(b, n), now)
	}
}

// postponeName postpones the write of a name if it churns, and reports whether it has done so.
func (e *Engine) postponeName(n names.Name, expires, now time.Time) bool {
	q := &e.churns
	if q.churning.Load() == 0 {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	c := q.byPeriod[periodIDOf(n)]
	if c == nil {
		return false
	}
	if c.changes < churnChanges || c.hasPaused(now) {
		c.postponed = "" // The postponed name is older than this take.
		return false
	}
	e.Names.Postpone(n, now.Unix())
	c.postponed = n
	c.expires = expires
	c.takenAt = time.Now()
	if !c.hasTimer {
		e.startTimer(c, churnDelay)
	}
	return true
}

// startTimer writes the postponed name after a delay, and again churnDelay after a take that comes meanwhile. The caller holds
// churns.mu.
func (e *Engine) startTimer(c *churn, delay time.Duration) {
	c.hasTimer = true
	time.AfterFunc(delay, func() {
		e.churns.mu.Lock()
		defer e.churns.mu.Unlock()
		c.hasTimer = false
		e.writePostponed(c)
		if left := churnDelay - time.Since(c.takenAt); left > 0 && c.postponed != "" {
			e.startTimer(c, left)
		} else {
			c.postponed = ""
		}
	})
}

func (e *Engine) writePostponed(c *churn) {
	if c.postponed == "" {
		return
	}
	e.Names.Settle(c.postponed)
	if !e.noteName(c.postponed, c.expires) {
		e.wait(c.postponed, isNew)
	}
}

// forgetChurns forgets the names that have stopped changing.
func (e *Engine) forgetChurns() {
	now := e.Now()
	q := &e.churns
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.byPeriod, func(_ periodID, c *churn) bool {
		if c.hasTimer || !c.hasPaused(now) {
			return false
		}
		q.forgetChanges(c)
		return true
	})
}

// endChurns writes the postponed names now, which leaves nothing for their timers to do.
func (e *Engine) endChurns() {
	e.churns.mu.Lock()
	defer e.churns.mu.Unlock()
	for _, c := range e.churns.byPeriod {
		e.writePostponed(c)
		c.postponed = ""
	}
}
