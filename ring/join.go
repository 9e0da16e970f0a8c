package ring

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"weir/internal/hosts"
)

const (
	// joinPause is the time between two attempts of Join.
	joinPause = 250 * time.Millisecond
	// nameTimeout is how long Join waits for a name in use to become free.
	nameTimeout = 10 * time.Second
	// rejoinLeast and rejoinMost bound the random time between two attempts to reach missing members.
	rejoinLeast = time.Second
	rejoinMost  = 2 * time.Second
	// maxJoins is how many joins may be under way at the same time.
	maxJoins = 32
	// aliasFor is the time between two attempts to join an alias, which is a further address of known members.
	aliasFor = 10 * time.Second

	// A join may take joinTimeout to connect, and as long again for the answer. At an address where it times out, the time
	// doubles, up to maxJoinTimeout. With more, TCP would repeat its SYN so seldom that a split would heal late.
	joinTimeout    = 2 * time.Second
	maxJoinTimeout = 8 * time.Second
)

// Join tries the seeds until it knows another member, or until the join timeout is over. Then
// this node may be alone, and keeps trying in the background. Join fails if the cluster refuses
// this node, if seeds on other machines could not reach it, or if ctx ends.
func (r *Ring) Join(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	began := time.Now()
	for {
		clear(r.aliases) // The address of a load balancer may lead to another node now.
		complete, err := r.joinMissing(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := r.checkPeers(); err != nil {
			return err
		}
		refusal, waited := r.refusedBy(err), time.Since(began)
		switch {
		case errors.Is(refusal, ErrNameTaken) && waited < nameTimeout:
			// The node that has the name may be dying.
		case refusal != nil:
			return refusal
		case complete || r.members.anyAlive() || waited >= r.config.JoinTimeout:
			// An answer is not enough: the seed may be this node itself.
			r.publish() // The caller must not mistake this node for the only member.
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
		case address := <-r.refreshes:
			r.collectJoins()
			r.beginJoin(address, maxJoinTimeout) // The member answers calls, so there is no reason to give up early.
			if !pause(r.leaving, joinPause) {    // The pause lets many calls of Refresh cause few attempts.
				return
			}
		case <-time.After(rejoinLeast + rand.N(rejoinMost-rejoinLeast)):
			r.members.forgetOld(time.Now())
			_, err = r.joinMissing(r.leaving)
			r.refreshJoining()
		}
		if err != nil {
			r.config.Log.Debug("a member is missing", "error", err)
		}
	}
}

// refreshJoining has this node exchange its state with one of the members that seem to be joining. If many nodes start together,
// the news that a member is active can miss a node, and the library would repair that only after 5 to 10 seconds.
func (r *Ring) refreshJoining() {
	joining := slices.DeleteFunc(r.members.all(), func(m Member) bool { return m.State != Joining })
	if len(joining) > 0 {
		r.Refresh(joining[rand.IntN(len(joining))].Name)
	}
}

// joinMissing tries once to join all seeds and failed members at whose addresses this node sees no living member. complete is
// true if there were none. joinMissing does not wait for an address that has timed out before, but reports the last result there.
func (r *Ring) joinMissing(ctx context.Context) (complete bool, err error) {
	r.resolveSeeds(ctx)
	r.collectJoins()
	needed, spare, failures := r.missing()
	complete = len(needed)+len(failures) == 0 // A name that does not resolve now may do so later.
	addresses := slices.Concat(needed, spare)
	maps.DeleteFunc(r.joins, func(address string, a *attempt) bool { return !a.running() && !slices.Contains(addresses, address) })
	if ctx.Err() != nil {
		return false, nil
	}
	var awaited []string
	for _, address := range addresses {
		if r.beginJoin(address, joinTimeout) && r.joins[address].timeout == joinTimeout {
			awaited = append(awaited, address)
		}
	}
	for _, address := range awaited {
		if r.joins[address].await(ctx.Done()) {
			r.noteJoin(address)
		}
	}
	var errs []error
	for _, address := range addresses {
		failure := r.joins[address].err
		errs = append(errs, failure)
		if failure != nil && slices.Contains(needed, address) {
			failures = append(failures, newJoinError(address, failure))
		}
	}
	if ctx.Err() == nil {
		r.members.setMissing(failures, time.Now())
	}
	return complete, errors.Join(errs...)
}

// beginJoin begins to join an address in the background, and returns false if a join is under way there already. first is the
// timeout of the first attempt at that address.
func (r *Ring) beginJoin(address string, first time.Duration) bool {
	a := r.joins[address]
	if a == nil {
		a = &attempt{timeout: first, most: maxJoinTimeout, err: errNoAnswer}
		r.joins[address] = a
	}
	if a.running() {
		return false
	}
	a.begin(&r.attempts, func(timeout time.Duration) error {
		r.joinSlots <- struct{}{}
		defer func() { <-r.joinSlots }()
		if err := r.leaving.Err(); err != nil {
			return err
		}
		defer r.guard.extend(address, timeout-joinTimeout)()
		_, err := r.gossip.Join([]string{address})
		return err
	})
	return true
}

// collectJoins takes the results of the attempts that have ended in the background.
func (r *Ring) collectJoins() {
	maps.DeleteFunc(r.aliases, func(_ string, since time.Time) bool { return time.Since(since) >= aliasFor })
	for address, a := range r.joins {
		if a.poll() {
			r.noteJoin(address)
		}
	}
}

// noteJoin remembers an address as an alias if a join there has succeeded, although no member has that address.
func (r *Ring) noteJoin(address string) {
	isThere := func(m Member) bool { return m.Gossip == address }
	if r.joins[address].err == nil && !slices.ContainsFunc(r.members.all(), isThere) {
		r.aliases[address] = time.Now()
	}
}

// missing returns the gossip addresses of seeds and failed members at which this node sees no
// living member, and the seeds that it cannot try. If a seed has addresses in this node's IP version, those in the other
// version are spare. Nodes need not listen there, so a failure at a spare address is no fault.
func (r *Ring) missing() (needed, spare []string, failures []*JoinError) {
	self := r.Self().Gossip
	for _, s := range r.seeds {
		if len(s.ips) == 0 {
			failures = append(failures, s.unresolved())
		}
		own, other := s.addresses(self)
		needed = append(needed, own...)
		spare = append(spare, other...)
	}
	seen := map[string]bool{self: true}
	for _, m := range r.members.all() {
		if m.State == Failed {
			needed = append(needed, m.Gossip)
		} else {
			seen[m.Gossip] = true
		}
	}
	skip := func(address string) bool {
		if seen[address] || time.Since(r.aliases[address]) < aliasFor {
			return true
		}
		seen[address] = true
		err := r.checkWayBack(address)
		if err != nil {
			failures = append(failures, &JoinError{Address: address, Err: err})
		}
		return err != nil
	}
	needed = slices.DeleteFunc(needed, skip)
	spare = slices.DeleteFunc(spare, skip)
	return needed, spare, failures
}

// checkWayBack returns an error if this node advertises a loopback address, which a node at the given address could not reach.
// The two would join, declare each other dead, and join again, while both decide all partitions.
func (r *Ring) checkWayBack(address string) error {
	self := ipOf(r.Self().Gossip)
	if !self.IsLoopback() || !hosts.Remote(ipOf(address)) {
		return nil
	}
	return fmt.Errorf("this node advertises %s, and %w", self, hosts.ErrLoopback)
}

// checkPeers returns an error if a seed, or a member that has found this node first, could not reach it.
func (r *Ring) checkPeers() error {
	if len(r.seeds) == 0 {
		return nil
	}
	var addresses []string
	for _, s := range r.seeds {
		needed, spare := s.addresses(r.Self().Gossip)
		addresses = slices.Concat(addresses, needed, spare)
	}
	for _, m := range r.members.all() {
		addresses = append(addresses, m.Gossip)
	}
	for _, address := range addresses {
		if err := r.checkWayBack(address); err != nil {
			return fmt.Errorf("cannot join %s: %w", address, err)
		}
	}
	return nil
}

// refusedBy returns this node's latest refusal if that has caused the failure of an attempt to join, and otherwise nil. The
// latest refusal may also concern an unrelated node that has contacted this one. The library returns only the text of the error,
// so refusedBy compares texts.
func (r *Ring) refusedBy(failure error) error {
	refusal := r.refusal.Load()
	if refusal == nil || failure == nil || !strings.Contains(failure.Error(), (*refusal).Error()) {
		return nil
	}
	return *refusal
}

// pause waits for d, and returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
