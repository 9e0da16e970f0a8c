package membership

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"weir/internal/timing"
	"weir/rpc"
)

const askAgainAfter = 50 * time.Millisecond

var errGone = errors.New("cluster: the member has failed or left")

// Confirm runs an exchange with each living member at the same time, and returns the sorted names of the members with which it
// has failed. A member needs no confirmation if it fails or leaves meanwhile.
func Confirm(m Members, exchange func(*RetryingPeer) error) (unconfirmed []string) {
	living := Living(m)
	errs := make([]error, len(living))
	var calls sync.WaitGroup
	for i, p := range living {
		calls.Go(func() { errs[i] = exchange(&RetryingPeer{p, m}) })
	}
	calls.Wait()
	for i, p := range living {
		if errs[i] != nil && current(m, p.Node()) != nil {
			unconfirmed = append(unconfirmed, p.Node().Name)
		}
	}
	return unconfirmed
}

// RetryingPeer is a member whose answers [Confirm] needs. Unlike a Peer, it repeats queries, and follows the member to a new
// connection.
type RetryingPeer struct {
	Peer Peer // Peer is the latest connection to the member.
	// members supplies the member's present connection before each attempt, and shows when the member has failed or left.
	members Members
}

// Send is a [weir/internal/query.Sender]. It repeats a query until the member answers, for up to [timing.Evidence].
func (r *RetryingPeer) Send(ctx context.Context, subject, text string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.Evidence)
	defer cancel()
	for {
		p := current(r.members, r.Peer.Node())
		switch {
		case p == nil:
			return "", errGone
		case p.Greeted(): // Otherwise the handshake is still under way.
			r.Peer = p
			answer, err := p.QueryWithin(ctx, timing.Evidence, subject, text)
			if err == nil {
				return answer, nil
			}
		}
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-time.After(askAgainAfter):
		}
	}
}

// current returns the connection to a run of a member, or nil if that run has failed or left.
func current(m Members, node rpc.Node) Peer {
	living := Living(m)
	if i := slices.IndexFunc(living, func(p Peer) bool { return p.Node() == node }); i >= 0 {
		return living[i]
	}
	return nil
}
