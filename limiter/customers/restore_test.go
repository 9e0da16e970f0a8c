package customers_test

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/limiter/customers"
	"weir/limiter/engine"
	"weir/tests/kit/effort"
	"weir/tests/kit/limitertest"

	"weir/cluster"
	"weir/cluster/txn"
	"weir/internal/storage/backupfile"
	"weir/leaky"
	"weir/tests/kit/testclock"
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

// replaceableStore is the store of a node, and decides through a fault while it has one.
type replaceableStore struct {
	txn.Store
	fault *func(txn.Store) txn.Store
}

func (s replaceableStore) Decide(ctx context.Context, groups [][]leaky.Check, round txn.Round) []txn.Reply {
	if *s.fault == nil {
		return s.Store.Decide(ctx, groups, round)
	}
	return (*s.fault)(s.Store).Decide(ctx, groups, round)
}

// restorer has three nodes. Their restores go through a service of their own, so that only these meet a fault.
type restorer struct {
	*limitertest.Nodes
	fault func(txn.Store) txn.Store
}

func withRestorer(t *testing.T, f func(*testing.T, *restorer)) {
	synctest.Test(t, func(t *testing.T) {
		r := new(restorer)
		p := limitertest.Parse(t, limitertest.Plans)
		r.Nodes = limitertest.StartNodes(t, limitertest.Config{Policy: p, BeforeOpen: func(c *cluster.Cluster, clock *testclock.Clock) {
			customers.New(engine.New(p, engine.Config{
				Keys: limitertest.Keys, Cluster: c, Now: clock.Now, Log: slog.New(slog.DiscardHandler),
				NewStore: func() txn.Store { return replaceableStore{c.NewStore(), &r.fault} },
			}))
		}})
		f(t, r)
	})
}

// restore restores a backup with a fault, which may be nil. It returns why the restore is incomplete.
func (r *restorer) restore(file []byte, fault func(txn.Store) txn.Store) string {
	t := r.T
	t.Helper()
	r.fault = fault
	head, _, _ := backupfile.Verify(bytes.NewReader(file), nil)
	report, err := r.Clusters[0].Backups().Restore(t.Context(), bytes.NewReader(file), backupfile.Target{Confirm: head.ID, Policy: head.Policy})
	same(t, "error", err, nil)
	same(t, "warnings", strings.Join(report.Warnings, "\n"), "")
	return strings.Join(slices.Sorted(slices.Values(report.Incomplete)), "\n")
}

// backupWithBillingDay returns the backup of a cluster in which acme has the billing day 20, and has used 40 units of two buckets.
func backupWithBillingDay(t *testing.T) []byte {
	var file bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		old := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, limitertest.Plans), Names: []string{"old"}})
		old.Set(limiter.Override{Name: "day", BillingDay: 20})
		old.Decide("monthly", "acme", `"cost":40`)
		old.Decide("plain", "acme", `"cost":40`)
		_, err := old.Clusters[0].Backups().Write(t.Context(), &file, backupfile.Source{Incomplete: func() []string { return nil }})
		same(t, "error", err, nil)
	})
	return file.Bytes()
}

// countAnew has acme use 7 units of both buckets without a billing day.
func countAnew(s *limitertest.Nodes) {
	s.Clock.Advance(time.Second)
	s.Decide("monthly", "acme", `"cost":7`)
	s.Decide("plain", "acme", `"cost":7`)
	s.Clusters[0].FlushNotes(s.T.Context())
}

func TestRepeatedRestoreFinishesAMoveAndCountsItOnce(t *testing.T) {
	effort.Long(t)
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
		withRestorer(t, func(t *testing.T, s *restorer) {
			countAnew(s.Nodes)
			same(t, name, s.restore(file, func(store txn.Store) txn.Store { return faultyStore{store, c.fault.action, c.fault.applies} }), c.want)
			for range 2 {
				same(t, name+", then a repeat", s.restore(file, nil), "")
				same(t, name+", reported", s.Ask("monthly", "acme", `"cost":0`), "47/100 until 01-20 00:00")
				same(t, name+", not reported", s.Ask("plain", "acme", `"cost":0`), "47/100 until 01-20 00:00")
			}
			s.On("01-21")
			same(t, name+", next period", s.Ask("monthly", "acme", `"cost":0`), "0/100 until 02-20 00:00")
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
		r.Results[0].NoCapacity = true
	}
	return replies
}

func TestRestoreKeepsUnitsThatFindNoCapacity(t *testing.T) {
	file := backupWithBillingDay(t)
	withRestorer(t, func(t *testing.T, s *restorer) {
		countAnew(s.Nodes)
		first, _, _ := strings.Cut(s.restore(file, func(store txn.Store) txn.Store { return fullStore{store} }), "\n")
		same(t, "cause", first, `the move of 7 units in "monthly" for org=acme to the restored period is not finished, because the holder has reached --max-buckets; repeat the restore`)
		same(t, "a repeat", s.restore(file, nil), "")
		same(t, "count", s.Ask("monthly", "acme", `"cost":0`), "47/100 until 01-20 00:00")
	})
}
