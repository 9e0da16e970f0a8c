package model

import (
	"fmt"
	"strings"
	"time"
)

// Weir is the model of a cluster.
type Weir struct {
	now       time.Time
	policy    *Joined
	calendars map[string]Calendar // the latest of each bucket and length of a period
	overrides []Override          // the latest last
	counts    []*count            // it never drops one
	penalties map[penaltyKey]*penalty
	barred    map[key]time.Time   // until when an operator has blocked each caller and network
	holds     map[string][]*count // in which each hold has a slot
	receipts  map[string]*check   // of the take that has answered each
	hadPlans  map[string]bool     // the buckets in which a plan has ever had a window of its own
	leases    leases
	notices   []Notice
	unsure    bool // see [Weir.Unsure]
}

// New returns a model without counts. All files must pass [Folder.Check].
func New(f Folder, now time.Time) *Weir {
	w := &Weir{now: now, calendars: make(map[string]Calendar), holds: make(map[string][]*count), penalties: make(map[penaltyKey]*penalty)}
	w.receipts = make(map[string]*check)
	w.leases.holds = make(map[string]bool)
	w.hadPlans = make(map[string]bool)
	w.barred = make(map[key]time.Time)
	w.policy = new(Joined)
	w.Load(f)
	return w
}

// Advance moves the clock forward.
func (w *Weir) Advance(d time.Duration) { w.now = w.now.Add(d) }

// Load replaces the policy with files that pass [Folder.Check]. Counts stay, see [identity].
func (w *Weir) Load(f Folder) {
	p := f.Join()
	for i := range p.Buckets {
		b := &p.Buckets[i]
		w.unsure = w.unsure || w.returnsEdited(b)
		w.hadPlans[b.Name] = w.hadPlans[b.Name] || b.HasSeveralWindows()
		b.Calendar = b.after(w.calendars[b.Name+b.Period], w.now)
		w.calendars[b.Name+b.Period] = b.Calendar
		for _, c := range w.counts {
			if c.bucket == b.Name && c.period == b.Period { // also those under a former key
				c.followCalendar(b, w.now)
			}
		}
	}
	w.policy = p
}

// returnsEdited reports whether the policy in force lacks a quota that comes back with another calendar. weir may have
// forgotten the earlier one, and then sees no edit.
func (w *Weir) returnsEdited(b *Bucket) bool {
	earlier, known := w.calendars[b.Name+b.Period]
	if !known || b.Kind != Period {
		return false
	}
	if present := w.policy.Bucket(b.Name); present != nil && present.Period == b.Period {
		return false
	}
	return earlier.Zone != b.Zone || earlier.Starts != b.Starts
}

// count is what weir knows of one value of one bucket's key.
type count struct {
	bucket   string
	identity string
	period   string
	key      key

	level   level     // of a window
	ledger  ledger    // of fixed, rolling and hold
	periods []*period // of a quota, in the order of their first use
	penalty *penalty
	unsure  bool // see [Weir.Unsure]

	arrivals []time.Time // arrivals has the instants at which requests have reached the count's slots.
}

// identity returns all that an edit must keep for a bucket to keep its counts. Otherwise they begin anew, and the
// old ones return if the edit is undone.
func identity(b *Bucket) string {
	text := strings.ReplaceAll(fmt.Sprint(b.Kind, b.Key), "anonymous", "caller") // both count the same addresses
	switch b.Kind {
	case Period:
		return text + b.Period
	case Rolling:
		return text + b.Span.String()
	}
	return text
}

func (c *count) belongsTo(b *Bucket) bool { return c.bucket == b.Name && c.identity == identity(b) }

// countOf finds a count. It appears with its first request.
func (w *Weir) countOf(b *Bucket, k key) *count {
	for _, c := range w.counts {
		if c.belongsTo(b) && c.key == k {
			return c
		}
	}
	c := &count{bucket: b.Name, identity: identity(b), period: b.Period, key: k, penalty: w.penaltyOf(b, k)}
	w.counts = append(w.counts, c)
	return c
}
