package engine

import (
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"time"

	"weir/internal/calendar"
	"weir/internal/query"
	"weir/policy"
	"weir/ring"
	"weir/rpc"
)

// Nodes must agree on the edits of calendars, because these determine the labels of running periods, and so their counters. Each
// node keeps the edits in a [calendar.Book]. A node asks the others for their books before it decides by a new policy, and sends
// them its own edit at once. Nodes that have missed an exchange find out by comparing digests.
var (
	calendarsQuery = query.New("calendars", bookCodec, bookCodec)          // The answer is the merged book.
	digestQuery    = query.New("calendars-digest", query.Text, query.Text) // The answer is the digest of the book.
)

var bookCodec = query.Codec[calendar.Book]{
	Encode: func(book calendar.Book) (string, error) { return book.Encode(), nil },
	Decode: func(text string) (calendar.Book, error) {
		book, err := calendar.DecodeBook(text)
		if err != nil {
			return nil, &rpc.Error{Code: rpc.CodeInvalid, Text: err.Error()}
		}
		return book, nil
	},
}

const (
	calendarsTimeout = time.Second
	learnAttempts    = 3 // learnAttempts is how often a starting node asks for calendars while no peer answers.
)

func (f *InForce) digest() string {
	sum := sha256.Sum256([]byte(f.book))
	return string(sum[:16])
}

func (e *Engine) answerDigest(context.Context, string) (string, error) {
	return e.InForce().digest(), nil
}

func (e *Engine) answerCalendars(_ context.Context, book calendar.Book) (calendar.Book, error) {
	e.change(false, func(p *policy.Policy) *policy.Policy { return p.WithCalendars(p.Calendars().Merge(book, e.Now())) })
	return e.InForce().Calendars(), nil
}

// LearnCalendars asks the other nodes how calendars were edited, and makes the edits that this node's
// policy brings along. Call it once, after the node has joined and before it decides.
func (e *Engine) LearnCalendars(ctx context.Context) {
	peers := e.exchangeCalendars(ctx)
	for attempt := 1; attempt < learnAttempts && len(peers.books) == 0; attempt++ {
		peers = e.exchangeCalendars(ctx)
	}
	if ctx.Err() != nil {
		return // The node is stopping, and its peers may have edits that it lacks.
	}
	e.adopt(ctx, peers, true, nil)
	e.changing.Lock()
	defer e.changing.Unlock()
	e.compared = e.Now()
}

// CompareCalendars catches up with edits that this node or another one has missed. It sends
// nothing while no calendar was edited and all members have the same policy.
func (e *Engine) CompareCalendars(ctx context.Context) {
	if e.prolongAgain() && e.mayDiffer(ctx) {
		e.adopt(ctx, e.exchangeCalendars(ctx), false, nil)
	}
}

// mayDiffer reports whether an exchange of calendars could change those of any node.
func (e *Engine) mayDiffer(ctx context.Context) bool {
	f := e.InForce()
	entries := slices.Collect(maps.Values(f.Calendars()))
	if slices.ContainsFunc(entries, calendar.Entry.Overruled) {
		return true // The node that overrules this one may have left.
	}
	edited := slices.ContainsFunc(entries, func(r calendar.Entry) bool { return r.History.Edited() })
	policiesDiffer := len(entries) > 0 && len(e.dissenters()) > 0
	if !edited && !policiesDiffer {
		return false // The calendars cannot differ, so send nothing.
	}
	return e.digestsDiffer(ctx, f)
}

func (e *Engine) digestsDiffer(ctx context.Context, f *InForce) bool {
	ctx, cancel := context.WithTimeout(ctx, calendarsTimeout)
	defer cancel()
	own := f.digest()
	digests, _ := digestQuery.AskAll(ctx, e.Cluster, "")
	for _, digest := range digests {
		if digest != own {
			return true
		}
	}
	return false
}

// dissenters returns the members that announce another policy than this node. It includes failed members, because they may only
// be cut off.
func (e *Engine) dissenters() []ring.Member {
	view := e.Cluster.View()
	self, _ := view.Member(e.Cluster.Self())
	return slices.DeleteFunc(slices.Clone(view.Members()), func(m ring.Member) bool { return m.Policy == self.Policy })
}

// peerCalendars are the answers of other nodes about the calendars of quotas, which say when periods end. Nodes must agree on them,
// or a customer would have two counts in one period.
type peerCalendars struct {
	books []calendar.Book // books has the calendars, with their edits, of each node that has answered.
	// complete is true if every member with another policy has answered. Only then may this node conclude that no policy has the
	// calendar in force any more, and replace it with its own.
	complete bool
}

// exchangeCalendars sends this node's book to all others, and returns theirs.
func (e *Engine) exchangeCalendars(ctx context.Context) (peers peerCalendars) {
	ctx, cancel := context.WithTimeout(ctx, calendarsTimeout)
	defer cancel()
	books, _ := calendarsQuery.AskAll(ctx, e.Cluster, e.InForce().Calendars())
	peers.books = slices.Collect(maps.Values(books))
	peers.complete = !slices.ContainsFunc(e.dissenters(), func(m ring.Member) bool {
		_, hasAnswered := books[m.Name]
		return !hasAnswered
	})
	return peers
}

// adopt reconciles the policy with the calendars of other nodes, and sends them this node's book if that has changed a history.
// next returns a replacement for the policy in force, and may be nil. loaded says that the policy is new to the node.
func (e *Engine) adopt(ctx context.Context, peers peerCalendars, loaded bool, next func(*policy.Policy) *policy.Policy) {
	edited := e.change(loaded, func(p *policy.Policy) *policy.Policy {
		if next != nil {
			p = next(p)
		}
		return p.WithCalendars(p.Calendars().Adopt(p.Periods(), peers.books, peers.complete, e.Now()))
	})
	if edited {
		e.exchangeCalendars(ctx)
	}
}
