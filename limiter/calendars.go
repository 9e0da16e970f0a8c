package limiter

import (
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"time"

	"weir/internal/calendar"
	"weir/internal/features"
	"weir/policy"
	"weir/ring"
	"weir/rpc"
)

// Nodes must agree on the edits of calendars, because these name the counters of running periods, see
// [calendar.Book]. A node asks the others before it decides by a new policy, and tells them of an edit
// at once. Nodes that have missed each other find out by comparing digests.
const (
	subjectCalendars = "calendars"        // the query is a book, and the answer is the merged book
	subjectDigest    = "calendars-digest" // the answer is the digest of the book

	calendarsTimeout = time.Second
	learnAttempts    = 3
)

// ServeCalendars makes the cluster answer other nodes' queries about calendars. Call it before the
// cluster is opened.
func (l *Limiter) ServeCalendars() {
	l.cluster.Features().QueriesNeed(subjectCalendars, features.Zones)
	l.cluster.Features().QueriesNeed(subjectDigest, features.Zones)
	l.cluster.HandleQueries(subjectCalendars, l.answerCalendars)
	l.cluster.HandleQueries(subjectDigest, func(context.Context, string) (string, error) { return l.inForce.Load().digest(), nil })
	l.serveRestores()
}

func (f *inForce) digest() string {
	sum := sha256.Sum256([]byte(f.book))
	return string(sum[:16])
}

func (l *Limiter) answerCalendars(_ context.Context, text string) (string, error) {
	book, err := calendar.DecodeBook(text)
	if err != nil {
		return "", &rpc.Error{Code: rpc.CodeInvalid, Text: err.Error()}
	}
	l.change(false, func(p *policy.Policy) *policy.Policy { return p.WithCalendars(p.Calendars().Merge(book, l.now())) })
	return l.inForce.Load().book, nil
}

// LearnCalendars asks the other nodes how calendars were edited, and makes the edits that this node's
// policy brings along. Call it once, after the node has joined and before it decides.
func (l *Limiter) LearnCalendars(ctx context.Context) {
	peers := l.exchangeCalendars(ctx)
	for attempt := 1; attempt < learnAttempts && len(peers.books) == 0; attempt++ {
		peers = l.exchangeCalendars(ctx)
	}
	if ctx.Err() != nil {
		return // the node stops, and must not take silence for consent
	}
	l.adopt(ctx, peers, true, nil)
	l.changing.Lock()
	defer l.changing.Unlock()
	l.compared = l.now()
}

// CompareCalendars catches up with edits that this node or another one has missed. Call it every few
// seconds. It sends nothing while no calendar was edited and all members have the same policy.
func (l *Limiter) CompareCalendars(ctx context.Context) {
	if !l.prolongAgain() {
		return
	}
	f := l.inForce.Load()
	records := slices.Collect(maps.Values(f.Calendars()))
	edited := slices.ContainsFunc(records, func(r calendar.Record) bool { return r.History.Edited() })
	if slices.ContainsFunc(records, calendar.Record.Overruled) || (edited || len(records) > 0 && len(l.dissenters()) > 0) && l.digestsDiffer(ctx, f) {
		l.adopt(ctx, l.exchangeCalendars(ctx), false, nil)
	}
}

func (l *Limiter) digestsDiffer(ctx context.Context, f *inForce) bool {
	ctx, cancel := context.WithTimeout(ctx, calendarsTimeout)
	defer cancel()
	own := f.digest()
	for _, digest := range l.cluster.QueryAll(ctx, subjectDigest, "") {
		if digest != own {
			return true
		}
	}
	return false
}

// dissenters returns the members that announce another policy than this node. Failed ones count,
// because they may only be cut off.
func (l *Limiter) dissenters() []ring.Member {
	view := l.cluster.View()
	self, _ := view.Member(l.cluster.Self())
	return slices.DeleteFunc(slices.Clone(view.Members()), func(m ring.Member) bool { return m.Policy == self.Policy })
}

// peerCalendars are the answers of other nodes.
type peerCalendars struct {
	books    []calendar.Book
	complete bool // every member with another policy has answered
}

// exchangeCalendars sends this node's book to all others, and returns theirs.
func (l *Limiter) exchangeCalendars(ctx context.Context) (peers peerCalendars) {
	ctx, cancel := context.WithTimeout(ctx, calendarsTimeout)
	defer cancel()
	answered := make(map[string]bool)
	for name, text := range l.cluster.QueryAll(ctx, subjectCalendars, l.inForce.Load().book) {
		if book, err := calendar.DecodeBook(text); err == nil {
			peers.books, answered[name] = append(peers.books, book), true
		}
	}
	peers.complete = !slices.ContainsFunc(l.dissenters(), func(m ring.Member) bool { return !answered[m.Name] })
	return peers
}

// adopt reconciles the policy with the calendars of other nodes, and tells these if it has edited one.
// next returns a policy to replace the one in force; it may be nil. loaded is as in [Limiter.change].
func (l *Limiter) adopt(ctx context.Context, peers peerCalendars, loaded bool, next func(*policy.Policy) *policy.Policy) {
	edited := l.change(loaded, func(p *policy.Policy) *policy.Policy {
		if next != nil {
			p = next(p)
		}
		return p.WithCalendars(p.Calendars().Adopt(p.Periods(), peers.books, peers.complete, l.now()))
	})
	if edited {
		l.exchangeCalendars(ctx)
	}
}
