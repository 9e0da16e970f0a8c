package limiter

import (
	"context"
	"slices"
	"sync"
	"time"

	"weir/internal/features"
	"weir/internal/names"
	"weir/internal/txn"
	"weir/leaky"
	"weir/rpc"
)

// subjectPropose is the query by which nodes agree on a customer's period, see periods.go. The query and its answer are
// lists of proposals.
const subjectPropose = "names.propose"

// proposal is a name for a new period.
type proposal struct {
	Name   names.Name
	Counts bool // the request may count; otherwise it binds nobody
}

// ServeNames makes the cluster answer other nodes' proposals of periods. Call it before the cluster is opened.
func (l *Limiter) ServeNames() {
	l.cluster.Features().QueriesNeed(subjectPropose, features.Records)
	l.cluster.HandleQueries(subjectPropose, func(ctx context.Context, text string) (string, error) {
		list, ok := decodeProposals(text)
		if !ok {
			return "", &rpc.Error{Code: rpc.CodeInvalid, Text: "malformed proposals"}
		}
		l.choose(ctx, l.inForce.Load(), list)
		return encodeProposals(list), nil
	})
}

// propose replaces each name by the choice of its owner. This node chooses for owners that do not answer.
func (l *Limiter) propose(ctx context.Context, p *inForce, list []proposal) {
	if deadline, ok := ctx.Deadline(); ok { // leave time for the decision
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	view, byOwner := l.cluster.View(), make(map[string][]int)
	for i := range list {
		name := ""
		if owner, ok := view.Owner(list[i].Name.Fields().Partition); ok {
			name = view.Members()[owner].Name
		}
		byOwner[name] = append(byOwner[name], i)
	}
	settle := func(owner string) {
		indexes := byOwner[owner]
		own := make([]proposal, len(indexes))
		for n, i := range indexes {
			own[n] = list[i]
		}
		if !l.askOwner(ctx, owner, own) {
			l.choose(ctx, p, own)
		}
		for n, i := range indexes {
			list[i] = own[n]
		}
	}
	var calls sync.WaitGroup
	for owner := range byOwner {
		if owner != l.cluster.Self() {
			calls.Go(func() { settle(owner) })
		}
	}
	settle(l.cluster.Self())
	calls.Wait()
}

// askOwner has another node choose, and reports whether it did.
func (l *Limiter) askOwner(ctx context.Context, owner string, list []proposal) bool {
	if owner == l.cluster.Self() {
		return false
	}
	text := encodeProposals(list)
	answer, err := l.cluster.Query(ctx, owner, subjectPropose, text)
	if err != nil {
		return false
	}
	chosen, ok := list, true // as nearly always
	if answer != text {
		chosen, ok = decodeProposals(answer)
	}
	if !ok || len(chosen) != len(list) {
		return false
	}
	for i, c := range chosen {
		n := c.Name
		if !n.Valid() || n.Fingerprint() != list[i].Name.Fingerprint() {
			continue
		}
		list[i].Name = c.Name
		if list[i].Counts {
			l.names.Draft(n, l.now().Unix())
		}
	}
	return true
}

// choose replaces each name by that of a running period. If there is none, requests may have counted while weir
// kept no name, under any billing day. Then the fullest of these counters goes on.
func (l *Limiter) choose(ctx context.Context, p *inForce, list []proposal) {
	now := l.now().Unix()
	var searches []*txn.Txn
	var searched []*proposal // of each search
	var counters []uint64
	for i := range list {
		proposed := &list[i]
		n := proposed.Name
		if !n.Valid() || p.BucketOf(n) == nil {
			continue
		}
		b, f := p.BucketOf(n), n.Fields()
		known, draft := l.names.WithDraft(f.Fingerprint, now)
		if draft != "" {
			known = append(slices.Clip(known), draft)
		}
		if running := p.Covering(b, known, time.Unix(f.First, 0)); running != "" {
			proposed.Name = running
			continue
		}
		counters = p.AppendAlternatives(counters[:0], b, &f)
		if l.store.Lacks(f.Partition, counters) {
			l.accept(proposed, n, now)
			continue
		}
		searches = append(searches, &txn.Txn{Action: leaky.Peek, Checks: p.Alternatives(b, n)})
		searched = append(searched, proposed)
	}
	l.run(ctx, p, txn.Options{}, searches...)
	for i, proposed := range searched {
		l.accept(proposed, l.fullest(p, proposed.Name, searches[i]), now)
	}
}

// accept answers a proposal with a name, unless a concurrent one has won.
func (l *Limiter) accept(proposed *proposal, n names.Name, now int64) {
	if proposed.Counts {
		n = l.names.Draft(n, now)
	}
	proposed.Name = n
}

// fullest returns the alternative of a proposed name in which the search has found the highest count. It skips counters
// that have had a name: their periods have ended, although an edited calendar may still use their labels.
func (l *Limiter) fullest(p *inForce, proposed names.Name, search *txn.Txn) names.Name {
	ended := l.names.Periods(proposed.Fingerprint())
	chosen, highest := proposed, used(&search.Checks[0].Rule, &search.Outcomes[0])
	for i := 1; i < len(search.Checks); i++ {
		count := used(&search.Checks[i].Rule, &search.Outcomes[i])
		if !search.Outcomes[i].Computed() || count <= highest {
			continue
		}
		other := p.Alternative(proposed, i)
		if !slices.ContainsFunc(ended, func(n names.Name) bool { return n.Label() == other.Label() }) {
			chosen, highest = other, count
		}
	}
	return beginningAfter(ended, p, chosen)
}

// beginningAfter returns the name with a start that lies in none of the earlier periods.
func beginningAfter(earlier []names.Name, p *inForce, n names.Name) names.Name {
	f := n.Fields()
	for _, other := range earlier {
		if ends := p.Ends(p.BucketOf(n), other); ends <= f.First {
			f.Starts = max(f.Starts, ends)
		}
	}
	return f.Encode()
}
