package ring

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	joinPause   = 250 * time.Millisecond // between two attempts of Join
	nameTimeout = 10 * time.Second       // for a name in use to become free
	rejoinLeast = time.Second            // between two attempts to reach missing members
	rejoinMost  = 2 * time.Second
	maxJoins    = 8                // at the same time
	aliasFor    = 10 * time.Second // between two attempts to join an address of known members
)

// Join tries the seeds until it knows another member, or until the join timeout is over. Then
// this node may be alone, and keeps trying in the background. Join fails if the cluster refuses
// this node, or if ctx ends.
func (r *Ring) Join(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	began := time.Now()
	for {
		clear(r.aliases) // the address of a load balancer may lead to another node now
		complete, err := r.joinMissing(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		refusal, waited := r.refusedBy(err), time.Since(began)
		switch {
		case errors.Is(refusal, ErrNameTaken) && waited < nameTimeout:
			// The node that has the name may be dying.
		case refusal != nil:
			return refusal
		case complete || r.roster.anyAlive() || waited >= r.config.JoinTimeout:
			// An answer is not enough: the seed may be this node itself.
			r.publish() // the caller must not take itself for the only member
			r.workers.Go(r.rejoin)
			return nil
		}
		if !pause(ctx, joinPause) {
			return ctx.Err()
		}
	}
}

// rejoin tries to reach missing seeds and members until this node leaves. Gossip by itself
// never heals a split.
func (r *Ring) rejoin() {
	for {
		var err error
		select {
		case <-r.leaving.Done():
			return
		case address := <-r.doubts:
			_, err = r.gossip.Join([]string{address})
			if !pause(r.leaving, joinPause) { // so that many doubts cause few attempts
				return
			}
		case <-time.After(rejoinLeast + rand.N(rejoinMost-rejoinLeast)):
			r.roster.forgetOld(time.Now())
			_, err = r.joinMissing(r.leaving)
		}
		if err != nil {
			r.config.Log.Debug("a member is missing", "error", err)
		}
	}
}

// joinMissing tries once to join all seeds and members that this node does not see. It
// returns true if there are none.
func (r *Ring) joinMissing(ctx context.Context) (complete bool, err error) {
	addresses, failures := r.missing(ctx)
	complete = len(addresses)+len(failures) == 0 // a name that does not resolve now may do so later
	errs := make([]error, len(addresses))
	slots := make(chan struct{}, maxJoins)
	var joins sync.WaitGroup
	for i, address := range addresses {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		joins.Go(func() {
			_, errs[i] = r.gossip.Join([]string{address})
			<-slots
		})
	}
	joins.Wait()
	maps.DeleteFunc(r.aliases, func(_ string, since time.Time) bool { return time.Since(since) >= aliasFor })
	members := r.roster.all()
	for i, address := range addresses {
		switch {
		case errs[i] != nil:
			failures = append(failures, newJoinError(address, errs[i]))
		case !slices.ContainsFunc(members, func(m Member) bool { return m.Gossip == address }):
			r.aliases[address] = time.Now()
		}
	}
	if ctx.Err() == nil {
		r.roster.setMissing(failures, time.Now())
	}
	return complete, errors.Join(errs...)
}

// missing returns the gossip addresses of seeds and failed members at which this node sees no
// living member, and the seeds that do not resolve.
func (r *Ring) missing(ctx context.Context) (addresses []string, unresolved []*JoinError) {
	wanted, unresolved := r.config.resolveSeeds(ctx)
	seen := map[string]bool{r.Self().Gossip: true}
	for _, m := range r.roster.all() {
		if m.State == Failed {
			wanted = append(wanted, m.Gossip)
		} else {
			seen[m.Gossip] = true
		}
	}
	for _, address := range wanted {
		if !seen[address] && time.Since(r.aliases[address]) >= aliasFor {
			seen[address] = true
			addresses = append(addresses, address)
		}
	}
	return addresses, unresolved
}

// refusedBy returns the latest refusal, if it has caused the failure of an attempt to join:
// this node refuses strangers for the same reasons. The library returns only the text of the
// error.
func (r *Ring) refusedBy(failure error) error {
	refusal := r.refusal.Load()
	if refusal == nil || failure == nil || !strings.Contains(failure.Error(), (*refusal).Error()) {
		return nil
	}
	return *refusal
}

// pause waits, and reports whether ctx has not ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
