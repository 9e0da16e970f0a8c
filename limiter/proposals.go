package limiter

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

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
	Name   []byte `json:"name"`
	Counts bool   `json:"counts"` // the request may count; otherwise it binds nobody
}

// ServeNames makes the cluster answer other nodes' proposals of periods. Call it before the cluster is opened.
func (l *Limiter) ServeNames() {
	l.cluster.Features().QueriesNeed(subjectPropose, features.Records)
	l.cluster.HandleQueries(subjectPropose, func(ctx context.Context, text string) (string, error) {
		var list []proposal
		if err := json.Unmarshal([]byte(text), &list); err != nil {
			return "", &rpc.Error{Code: rpc.CodeInvalid, Text: err.Error()}
		}
		l.choose(ctx, l.inForce.Load(), list)
		answer, err := json.Marshal(list)
		return string(answer), err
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
		if owner, ok := view.Owner(names.Name(list[i].Name).Fields().Partition); ok {
			name = view.Members()[owner].Name
		}
		byOwner[name] = append(byOwner[name], i)
	}
	var calls sync.WaitGroup
	for owner, indexes := range byOwner {
		calls.Go(func() {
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
		})
	}
	calls.Wait()
}

// askOwner has another node choose, and reports whether it did.
func (l *Limiter) askOwner(ctx context.Context, owner string, list []proposal) bool {
	if owner == l.cluster.Self() {
		return false
	}
	text, _ := json.Marshal(list) // it cannot fail
	answer, err := l.cluster.Query(ctx, owner, subjectPropose, string(text))
	var chosen []proposal
	if err != nil || json.Unmarshal([]byte(answer), &chosen) != nil || len(chosen) != len(list) {
		return false
	}
	for i, c := range chosen {
		n := names.Name(c.Name)
		if !n.Valid() || n.Fingerprint() != names.Name(list[i].Name).Fingerprint() {
			continue
		}
		list[i].Name = c.Name
		if list[i].Counts {
			l.names.Draft(n, l.now().Unix())
		}
	}
	return true
}

// choose replaces each name by that of a running period. If there is none, requests may have counted before weir
// kept a name, under any billing day. Then the fullest of these counters goes on.
func (l *Limiter) choose(ctx context.Context, p *inForce, list []proposal) {
	now := l.now().Unix()
	var searches []*txn.Txn
	var searched []*proposal // of each search
	for i := range list {
		proposed := &list[i]
		n := names.Name(proposed.Name)
		if !n.Valid() || p.BucketOf(n) == nil {
			continue
		}
		b := p.BucketOf(n)
		known, draft := l.names.WithDraft(n.Fingerprint(), now)
		if draft != "" {
			known = append(slices.Clip(known), draft)
		}
		switch running := p.Covering(b, known, time.Unix(n.Fields().First, 0)); {
		case running != "":
			proposed.Name = []byte(running)
		case len(known) == 0 || !b.Report:
			searches = append(searches, &txn.Txn{Action: leaky.Peek, Checks: p.Alternatives(b, n)})
			searched = append(searched, proposed)
		default:
			l.accept(proposed, n, now)
		}
	}
	l.run(ctx, p, txn.Options{}, searches...)
	for i, proposed := range searched {
		l.accept(proposed, p.Alternative(names.Name(proposed.Name), fullest(searches[i])), now)
	}
}

// accept answers a proposal with a name, unless a concurrent one has won.
func (l *Limiter) accept(proposed *proposal, n names.Name, now int64) {
	if proposed.Counts {
		n = l.names.Draft(n, now)
	}
	proposed.Name = []byte(n)
}

// fullest returns the index of the check with the highest count.
func fullest(t *txn.Txn) (at int) {
	count := func(i int) int64 { return used(&t.Checks[i].Rule, &t.Outcomes[i]) }
	for i := range t.Checks {
		if t.Outcomes[i].Computed() && count(i) > count(at) {
			at = i
		}
	}
	return at
}
