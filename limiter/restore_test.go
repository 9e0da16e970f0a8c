package limiter

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster"
	"weir/internal/backup"
	"weir/internal/testkit/fabric"
	"weir/internal/testkit/testclock"
	"weir/internal/txn"
	"weir/leaky"
	"weir/ring"
	"weir/rpc"
)

// faultyStore leaves the rounds of one action without an answer.
type faultyStore struct {
	txn.Store
	action  leaky.Action
	applies bool // only the answer is lost
}

func (s faultyStore) Decide(ctx context.Context, groups [][]leaky.Check, round txn.Round) []txn.Reply {
	if round.Action != s.action {
		return s.Store.Decide(ctx, groups, round)
	}
	if s.applies {
		s.Store.Decide(ctx, groups, round)
	}
	return make([]txn.Reply, len(groups))
}

// restoreWith restores a backup while the limiter uses a store of that function. It returns why the restore is incomplete.
func restoreWith(t *testing.T, l *Limiter, file []byte, store func() txn.Store) string {
	t.Helper()
	use := func(store func() txn.Store) {
		l.executors = sync.Pool{New: func() any { return txn.NewExecutor(store()) }}
	}
	use(store)
	defer use(l.cluster.NewStore)
	head, _, _ := backup.Verify(bytes.NewReader(file), nil)
	report, err := l.cluster.RestoreBackup(t.Context(), bytes.NewReader(file), backup.Target{Confirm: head.ID, Policy: head.Policy})
	same(t, "error", err, nil)
	same(t, "warnings", strings.Join(report.Warnings, "\n"), "")
	return strings.Join(slices.Sorted(slices.Values(report.Incomplete)), "\n")
}

// backupWithBillingDay returns the backup of a cluster in which acme has the billing day 20, and has used 40 units of two buckets.
func backupWithBillingDay(t *testing.T) []byte {
	var file bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		clock := testclock.New()
		c := cluster.New(cluster.Config{
			RPC:     rpc.Config{Self: rpc.Node{Name: "old", Boot: 1}, Clock: clock.Nanoseconds},
			Members: fixedMembers{ring.NewView([]ring.Member{{Name: "old", Boot: 1, State: ring.Active}})}, Wall: clock.Now,
		})
		l, err := New(Config{Policy: parse(t, plans), Keys: testKeys, Cluster: c, Now: clock.Now})
		same(t, "error", err, nil)
		c.Open(fabric.New().Listen("old:1"))
		defer c.Close()
		same(t, "error", c.AwaitOwn(t.Context()), nil)
		old := &sellers{editors: &editors{t: t, clock: clock, limiters: []*Limiter{l}}}
		old.set(Override{Name: "day", BillingDay: 20})
		old.decide("monthly", "acme", `"cost":40`)
		old.decide("plain", "acme", `"cost":40`)
		_, err = c.WriteBackup(t.Context(), &file, backup.Source{Incomplete: func() []string { return nil }})
		same(t, "error", err, nil)
	})
	return file.Bytes()
}

// countAnew has acme use 7 units of both buckets without a billing day.
func (s *sellers) countAnew() {
	s.clock.Advance(time.Second)
	s.decide("monthly", "acme", `"cost":7`)
	s.decide("plain", "acme", `"cost":7`)
	s.limiters[0].cluster.FlushNotes(s.t.Context())
}

func TestRepeatedRestoreFinishesAMoveAndCountsItOnce(t *testing.T) {
	file := backupWithBillingDay(t)
	unfinished := func(what string) string {
		const rest = " to the restored period is not finished, because the holder did not answer; repeat the restore"
		return "the move of " + what + ` in "monthly" for org=acme` + rest + "\nthe move of " + what + ` in "plain" for a customer` + rest
	}
	for name, c := range map[string]struct {
		fault faultyStore
		want  string
	}{
		"the peek is lost":            {faultyStore{action: leaky.Peek}, unfinished("any units")},
		"the charge is lost":          {faultyStore{action: leaky.Charge}, unfinished("7 units")},
		"the charge's answer is lost": {faultyStore{action: leaky.Charge, applies: true}, unfinished("7 units")},
		"the refund is lost":          {faultyStore{action: leaky.Refund}, unfinished("7 units")},
		"the refund's answer is lost": {faultyStore{action: leaky.Refund, applies: true}, unfinished("7 units")},
	} {
		withSellers(t, 0, func(t *testing.T, s *sellers) {
			s.countAnew()
			l := s.limiters[0]
			c.fault.Store = l.cluster.NewStore()
			same(t, name, restoreWith(t, l, file, func() txn.Store { return c.fault }), c.want)
			for range 2 {
				same(t, name+", then a repeat", restoreWith(t, l, file, l.cluster.NewStore), "")
				same(t, name+", reported", s.ask("monthly", "acme", `"cost":0`), "47/100 until 01-20 00:00")
				same(t, name+", not reported", s.ask("plain", "acme", `"cost":0`), "47/100 until 01-20 00:00")
			}
			s.on("01-21")
			same(t, name+", next period", s.ask("monthly", "acme", `"cost":0`), "0/100 until 02-20 00:00")
		})
	}
}

// fullStore has no capacity for the first counter of a charge, but for the others.
type fullStore struct{ txn.Store }

func (s fullStore) Decide(ctx context.Context, groups [][]leaky.Check, round txn.Round) []txn.Reply {
	if round.Action != leaky.Charge {
		return s.Store.Decide(ctx, groups, round)
	}
	for _, g := range groups {
		g[0].Cost = 0
	}
	replies := s.Store.Decide(ctx, groups, round)
	for _, r := range replies {
		r.Results[0].NoRoom = true
	}
	return replies
}

func TestRestoreKeepsUnitsThatFindNoCapacity(t *testing.T) {
	file := backupWithBillingDay(t)
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.countAnew()
		l := s.limiters[0]
		first, _, _ := strings.Cut(restoreWith(t, l, file, func() txn.Store { return fullStore{l.cluster.NewStore()} }), "\n")
		same(t, "cause", first, `the move of 7 units in "monthly" for org=acme to the restored period is not finished, because the holder has reached --max-buckets; repeat the restore`)
		same(t, "a repeat", restoreWith(t, l, file, l.cluster.NewStore), "")
		same(t, "count", s.ask("monthly", "acme", `"cost":0`), "47/100 until 01-20 00:00")
	})
}
