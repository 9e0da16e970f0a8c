package replay

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"weir/internal/clientip"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
	"weir/policy/file"
	"weir/shard"
)

// keys put all buckets into one partition.
var keys = policy.NewKeys([16]byte{}, 1)

var errNoCaller = errors.New("the log has no IP address for the client")

// decider decides entries as a node decides the requests of a proxy.
type decider struct {
	policy   *policy.Policy
	costs    []string // names that its buckets count
	store    store
	executor *txn.Executor

	// Of the latest entry.
	request policy.Request
	cost    int64
	plan    policy.Plan
	txns    [1]*txn.Txn
}

// newDecider works on a copy of the policy in which all keys are optional. So a value that the log lacks
// takes a request out of one bucket, not out of all.
func newDecider(p *policy.Policy) (*decider, error) {
	p, _, err := file.Parse("policy", p.Source())
	if err != nil {
		return nil, err
	}
	d := &decider{policy: p, store: store{table: shard.NewTable(shard.NewRoom(0))}}
	d.executor, d.txns[0] = txn.NewExecutor(&d.store), new(txn.Txn)
	for _, b := range p.Buckets {
		b.Optional = true
		if b.Cost != "" {
			d.costs = append(d.costs, b.Cost)
		}
	}
	return d, nil
}

// decide reports whether a bucket refuses the entry. It returns an error if none can be asked.
func (d *decider) decide(e *entry) (refused bool, err error) {
	d.setRequest(e)
	d.plan.Reset()
	if err := d.policy.PlanPath(&d.plan, keys, &d.request, e.method, e.target); err != nil {
		return false, err
	}
	if d.plan.Forbidden {
		return false, errNoCaller
	}
	t, now := d.txns[0], time.Unix(0, e.at)
	t.Checks = append(t.Checks[:0], d.plan.Checks...) // the plan keeps fingerprints that outlast a period
	for i, b := range d.plan.Buckets {
		if !b.Period.IsZero() {
			t.Checks[i].InPeriod(b.Period.End(now), now)
		}
	}
	t.Action, d.store.now = d.plan.Action, e.at
	d.executor.Run(context.Background(), d.txns[:], txn.Options{})
	return t.Refusal() >= 0, nil
}

func (d *decider) setRequest(e *entry) {
	r := &d.request
	r.Route, r.Params, r.Cost, r.Caller.Account, r.Caller.IP = "", e.params, nil, e.account, e.address
	if strings.ContainsAny(e.address, ",=") {
		r.Caller.IP = clientip.FromList(e.address, d.policy.ClientIP.TrustedHops)
	}
	clear(r.Costs)
	for name, cost := range e.costs {
		if name == "" {
			d.cost, r.Cost = cost, &d.cost
		} else if slices.Contains(d.costs, name) {
			set(&r.Costs, name, cost)
		}
	}
}

// caller returns the hash of the latest caller, or 0 if there is none.
func (d *decider) caller() uint64 {
	if d.plan.Caller != 0 {
		return d.plan.Caller
	}
	hash, _ := d.policy.Caller(keys, &d.request.Caller)
	return hash
}

// address returns the latest caller's address for the report. It may be invalid.
func (d *decider) address() netip.Addr {
	addr, _ := netip.ParseAddr(clientip.Trim(d.request.Caller.IP))
	return addr.WithZone("").Unmap()
}

// store is a [txn.Store] for takes, on one table and at the log's time. The table's Take occupies no
// slots, so it also serves when the executor releases them.
type store struct {
	table   *shard.Table
	now     int64
	scarce  txn.Scarce
	results []leaky.Result
	replies []txn.Reply
}

func (s *store) Scarce() *txn.Scarce { return &s.scarce }

func (s *store) Decide(_ context.Context, groups [][]leaky.Check, round txn.Round) []txn.Reply {
	s.results, s.replies = s.results[:0], s.replies[:0]
	for _, checks := range groups {
		first := len(s.results)
		if round.Action == leaky.TakeAll && !s.peek(checks) {
			s.replies = append(s.replies, txn.Reply{Results: s.results[first:]})
			continue
		}
		s.results = s.results[:first]
		for i := range checks {
			result := checks[i].Enforced(s.table.Take(&checks[i], s.now))
			if s.results = append(s.results, result); !result.Allowed {
				break
			}
		}
		s.replies = append(s.replies, txn.Reply{Results: s.results[first:]})
	}
	return s.replies
}

// peek appends the results of a peek, and reports whether all are allowed.
func (s *store) peek(checks []leaky.Check) bool {
	allowed := true
	for i := range checks {
		result := checks[i].Enforced(s.table.Peek(&checks[i], s.now))
		s.results, allowed = append(s.results, result), allowed && result.Allowed
	}
	return allowed
}
