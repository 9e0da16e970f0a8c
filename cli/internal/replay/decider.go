package replay

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"weir/cluster/txn"
	"weir/internal/clientip"
	"weir/internal/records/override"
	"weir/policy"
	"weir/policy/file"
	"weir/shard"
)

// keys put all buckets into one partition.
var keys = policy.NewKeys([16]byte{}, 1)

var (
	errNoCaller = errors.New("the log has no IP address for the client")
	errFewHops  = errors.New("fewer addresses than client_ip.trusted_hops, for which a node answers 403")
)

// decider decides entries as a node decides the requests of a proxy. One goroutine may plan while
// another decides.
type decider struct {
	policy    *policy.Policy
	overrides *override.Index
	costs     []string // costs has the names of the costs that the policy's buckets count.
	store     txn.TableStore
	executor  *txn.Executor
	txns      [1]*txn.Txn
	refunds   refundHeap // refunds has the refunds of the requests in progress.

	// All plans reuse the following fields, which would otherwise be allocated for each.
	asked policy.Request
	at    int64
	now   func() time.Time // now returns at as a time.
}

// plannedEntry is an entry under one policy.
type plannedEntry struct {
	*entry
	plan   policy.Plan
	err    error  // err is why no bucket can be asked, or nil.
	ip     string // ip is the client's address.
	caller uint64 // caller is the caller's hash, or 0 if there is no caller.

	fewHops bool // fewHops is true if the line has addresses, but none where the policy looks for the client.
}

// newDecider returns a decider for a copy of the policy in which all keys are optional. So a value that the log lacks takes a
// request out of one bucket, not out of all.
func newDecider(original *policy.Policy, path string, overrides *override.Index) (*decider, error) {
	p, _, err := file.ParseAlone(path, original.Source())
	if err != nil {
		return nil, err
	}
	p.ClientIP.IPv6Prefix = original.ClientIP.IPv6Prefix // it may come from another file
	d := &decider{overrides: overrides, store: txn.TableStore{Table: shard.NewTable(shard.NewRoom(0))}}
	d.executor, d.txns[0] = txn.NewExecutor(&d.store), new(txn.Txn)
	d.now = func() time.Time { return time.Unix(0, d.at) }
	for _, b := range p.Buckets {
		b.Optional = true
		if b.Cost != "" {
			d.costs = append(d.costs, b.Cost)
		}
	}
	d.policy = policy.New(*p, p.Source())
	return d, nil
}

// plan prepares the decision about an entry. It reuses the memory of p.
func (d *decider) plan(p *plannedEntry, e *entry) {
	d.asked, d.at = d.request(e), e.at
	r := &d.asked
	p.plan.Reset()
	arrival := policy.Arrival{Method: e.method, Target: e.target, Overrides: d.overrides, Now: d.now}
	if p.err = d.policy.Plan(&p.plan, keys, r, arrival); p.err == nil {
		d.policy.BindPeriods(&p.plan, r)
	}
	if p.err == nil && p.plan.Forbidden {
		p.err = errNoCaller
	}
	_ = p.plan.FreeSlots() // A log does not show concurrent requests. The report warns of that.
	if p.isBlocked() {
		p.plan.DropChecks()
	}
	p.entry = e
	p.fewHops = r.Caller.IP == "" && e.address != ""
	if p.ip = r.Caller.IP; !isDotted(p.ip) {
		p.ip = clientip.Canonical(p.ip)
	}
	if p.err == errNoCaller && p.fewHops {
		p.err = errFewHops
	}
	if p.caller = p.plan.Caller; p.caller == 0 {
		p.caller, _ = d.policy.Caller(keys, &r.Caller)
	}
}

func (d *decider) request(e *entry) policy.Request {
	r := policy.Request{Params: e.params, Caller: policy.Caller{Account: e.account, IP: e.client(d.policy.ClientIP.TrustedHops)}}
	r.Preflight = e.method == "OPTIONS" // A log shows no more of a request than forward auth does.
	for name, cost := range e.costs {
		if name == "" {
			r.Cost = &cost
		} else if slices.Contains(d.costs, name) {
			set(&r.Costs, name, cost)
		}
	}
	return r
}

// decide reports whether a bucket or a block refuses the entry.
func (d *decider) decide(p *plannedEntry) (refused bool) {
	if p.err != nil || p.isBlocked() {
		return p.isBlocked()
	}
	d.refundUntil(p.at)
	t := d.txns[0]
	t.Checks, t.Action, d.store.Now = p.plan.Checks, p.plan.Action, p.at
	t.Leading = p.plan.Leading
	d.executor.Run(context.Background(), d.txns[:], txn.Options{})
	if t.Refused() {
		return true
	}
	d.noteRefunds(p)
	return false
}

func (p *plannedEntry) isBlocked() bool { return p.err == nil && p.plan.BlockedUntil != 0 }

// addr returns the caller's address for the report. It may be invalid.
func (p *plannedEntry) addr() netip.Addr {
	addr, _ := clientip.Parse(p.ip)
	return addr
}
