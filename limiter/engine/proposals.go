package engine

import (
	"context"
	"slices"
	"sync"
	"time"

	"weir/cluster/txn"
	"weir/internal/query"
	"weir/internal/records/names"
	"weir/leaky"
	"weir/rpc"
)

// proposeQuery lets nodes agree on a customer's period. Two nodes can get the customer's first requests at once, with different
// billing days. So each proposes its period to the owner of the counter's partition, and the first proposal wins
// (limiter/periods.go). The question and the answer are lists of proposals. They stay texts, so that a decision need not decode
// an answer that equals its question.
var proposeQuery = query.New("names.propose", query.Text, query.Text)

// Proposal is a name for a customer's new period, which a node sends to the owner of the count's partition. The first one wins.
type Proposal struct {
	// Name identifies the customer's count, and has the start and the end of the period. The owner's choice replaces it.
	Name names.Name
	// Counts is true if the request may spend units. Otherwise no node remembers the name, so it binds no later request.
	Counts bool
}

func (e *Engine) answerProposals(ctx context.Context, text string) (string, error) {
	list, ok := decodeProposals(text)
	if !ok {
		return "", &rpc.Error{Code: rpc.CodeInvalid, Text: "malformed proposals"}
	}
	e.Choose(ctx, e.InForce(), list)
	return encodeProposals(list), nil
}

// Propose replaces each name by the choice of its partition's owner. If an owner does not answer, this node chooses instead.
func (e *Engine) Propose(ctx context.Context, p *InForce, list []Proposal) {
	if deadline, ok := ctx.Deadline(); ok { // The other half of the time is for the decision.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	view := e.Cluster.View()
	byOwner := make(map[string][]int)
	for i := range list {
		name := ""
		if owner, ok := view.Owner(list[i].Name.Fields().Partition); ok {
			name = view.Members()[owner].Name
		}
		byOwner[name] = append(byOwner[name], i)
	}
	settle := func(owner string) {
		indexes := byOwner[owner]
		own := make([]Proposal, len(indexes))
		for n, i := range indexes {
			own[n] = list[i]
		}
		if !e.askOwner(ctx, owner, own) {
			e.Choose(ctx, p, own)
		}
		for n, i := range indexes {
			list[i] = own[n]
		}
	}
	var calls sync.WaitGroup
	left := len(byOwner)
	for owner := range byOwner {
		left--
		if left == 0 { // A single request starts no goroutine.
			settle(owner)
		} else {
			calls.Go(func() { settle(owner) })
		}
	}
	calls.Wait()
}

// askOwner replaces the names by the choice of another node, and reports whether that node has answered.
func (e *Engine) askOwner(ctx context.Context, owner string, list []Proposal) bool {
	if owner == e.Cluster.Self() {
		return false
	}
	text := encodeProposals(list)
	answer, err := proposeQuery.Ask(ctx, e.Cluster.SenderTo(owner), text)
	if err != nil {
		return false
	}
	chosen, ok := list, true // The owner nearly always accepts all proposals.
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
			e.Names.Draft(n, e.Now().Unix())
		}
	}
	return true
}

// Choose replaces each proposed name by the name of the customer's running period. If no such name exists, the customer may still
// have counted under any billing day while weir kept no name, as before the bucket was reported. Then the fullest of these
// counters continues. If all are empty, the proposal is accepted.
func (e *Engine) Choose(ctx context.Context, p *InForce, list []Proposal) {
	now := e.Now().Unix()
	var searches []*txn.Txn
	var searched []*Proposal          // searched has the proposal of each search.
	counters := make([]uint64, 0, 33) // A month has up to 33 alternatives.
	for i := range list {
		proposed := &list[i]
		n := proposed.Name
		if !n.Valid() || p.BucketOf(n) == nil {
			continue
		}
		b, f := p.BucketOf(n), n.Fields()
		known, draft := e.Names.WithDraft(f.Fingerprint, now)
		if draft != "" {
			known = append(slices.Clip(known), draft)
		}
		if running := p.Covering(b, known, time.Unix(f.First, 0)); running != "" {
			proposed.Name = running
			continue
		}
		counters = p.AppendAlternatives(counters[:0], b, &f)
		if e.store.Lacks(f.Partition, counters) {
			e.accept(proposed, n, now)
			continue
		}
		searches = append(searches, &txn.Txn{Action: leaky.Peek, Checks: p.Alternatives(b, n)})
		searched = append(searched, proposed)
	}
	e.Run(ctx, p, txn.Options{}, searches...)
	for i, proposed := range searched {
		e.accept(proposed, e.fullest(p, proposed.Name, searches[i]), now)
	}
}

// accept answers a proposal with the name n. If the request may count, n becomes the draft, unless a concurrent proposal has won.
func (e *Engine) accept(proposed *Proposal, n names.Name, now int64) {
	if proposed.Counts {
		n = e.Names.Draft(n, now)
	}
	proposed.Name = n
}

// fullest returns the alternative of a proposed name in which the search has found the highest count. It skips counters
// that have had a name: their periods have ended, although an edited calendar may still use their labels.
func (e *Engine) fullest(p *InForce, proposed names.Name, search *txn.Txn) names.Name {
	ended := e.Names.Periods(proposed.Fingerprint())
	chosen, highest := proposed, Used(&search.Checks[0].Rule, &search.Outcomes[0])
	for i := 1; i < len(search.Checks); i++ {
		count := Used(&search.Checks[i].Rule, &search.Outcomes[i])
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

// beginningAfter returns the name with its start moved behind the earlier periods, so that they do not overlap.
func beginningAfter(earlier []names.Name, p *InForce, n names.Name) names.Name {
	f := n.Fields()
	for _, other := range earlier {
		if ends := p.Ends(p.BucketOf(n), other); ends <= f.First {
			f.Starts = max(f.Starts, ends)
		}
	}
	return f.Encode()
}
