package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"weir/ring"
)

// Close leaves the cluster and stops the node. The node becomes unready, hands its partitions over, and
// closes its listeners. If the context ends first, Close skips the remaining steps. When Close returns,
// all goroutines of the node have ended. It fails if the last snapshot could not be written. Later calls return
// the same error.
func (n *Node) Close(ctx context.Context) error {
	n.closing.Do(func() { n.closeErr = n.close(ctx) })
	return n.closeErr
}

// Kill stops the node at once, as if its process had died: without a hand-over, and without notice to
// the other members.
func (n *Node) Kill() error {
	n.closing.Do(func() {
		now, cancel := context.WithDeadline(context.Background(), time.Now())
		defer cancel()
		n.closeErr = n.stop(now)
	})
	return n.closeErr
}

// Bounds on the steps of Close.
const (
	gossipTime    = 500 * time.Millisecond // for gossip to reach every member
	goodbyeTime   = 2 * time.Second        // reserved for the steps after a hand-over that takes too long
	leaveTime     = time.Second            // reserved for the announcement that the node has left
	retireTimeout = time.Second            // backups confirm the last changes within one round trip
)

func (n *Node) close(ctx context.Context) error {
	n.front.Drain()
	wait(ctx, n.config.DrainDelay)
	saving, cancel := context.WithTimeout(ctx, left(ctx)/3) // the hand-over needs the rest
	defer cancel()
	save := n.snapshot.saveLast(saving)
	n.ring.SetState(ring.Leaving)
	n.handOver(ctx)
	// Until gossip reaches the other nodes, they send checks here, which this node redirects.
	wait(ctx, min(gossipTime, left(ctx)/2))
	if n.cluster.Replication().Held > 0 {
		n.handOver(ctx) // there was no other member, but one may have joined since
	}
	err := n.front.Close(ctx)
	n.settleNames(ctx)
	if n.cluster.Replication().Held > 0 {
		save = n.keep(ctx)
	}
	n.handOverWebhooks(ctx)
	n.leave(ctx)
	if ctx.Err() != nil {
		err = errors.Join(fmt.Errorf("leaving was cut off: %w", ctx.Err()), err)
	}
	return errors.Join(err, save.finish(ctx), n.stop(ctx))
}

// abandon stops a node that could not start. The others list it as failed, unless it was asked to stop.
func (n *Node) abandon(cause error) error {
	isMember := n.ring != nil && !errors.Is(cause, ring.ErrNameTaken) // else the node that has the name would seem to leave
	if isMember && errors.Is(cause, context.Canceled) {
		n.ring.SetState(ring.Leaving)
		time.Sleep(gossipTime) // a member that first hears of the end takes it for a failure
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTime)
	defer cancel()
	if isMember {
		n.leave(ctx)
	}
	return n.stop(ctx)
}

// reserve returns a context that ends so much sooner, but has at least half of the time.
func reserve(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	rest := left(ctx)
	return context.WithTimeout(ctx, rest-min(d, rest/2))
}

// handOver waits until other nodes hold all partitions of this one.
func (n *Node) handOver(ctx context.Context) {
	ctx, cancel := reserve(ctx, goodbyeTime)
	defer cancel()
	if err := n.cluster.AwaitEmpty(ctx); err != nil {
		n.log.Warn("the hand-over did not end in time, so replicas take over any partitions that this node still holds; raise --drain-timeout", "partitions", n.cluster.Replication().Held)
	}
}

// keep saves the partitions that no other node could take over, because all nodes stop. The nodes
// that stop last have the backups, so keep sends them the last changes first.
func (n *Node) keep(ctx context.Context) *lastSave {
	ctx, cancel := reserve(ctx, leaveTime)
	defer cancel()
	retiring, cancel := context.WithTimeout(ctx, retireTimeout)
	defer cancel()
	if err := n.cluster.Retire(retiring); err != nil {
		n.log.Warn("stopped before another node had the last counts, so callers may exceed their limits a little")
	}
	switch bare := n.cluster.Replication().Unreplicated; {
	case bare == 0 || n.config.Snapshot != "":
	case n.othersStay():
		n.log.Warn("this node stops before another has a copy of some partitions, so their counts are lost; raise --drain-timeout, or set --snapshot", "partitions", bare)
	default:
		n.log.Warn("the last node stops without a snapshot, so all counts are lost; set --snapshot to keep them", "partitions", bare)
	}
	return n.snapshot.saveLast(ctx)
}

// othersStay reports whether another member is active.
func (n *Node) othersStay() bool {
	return slices.ContainsFunc(n.ring.View().Members(), func(m ring.Member) bool {
		return m.Name != n.self.Name && m.State == ring.Active
	})
}

// leave announces to the other members that this one leaves. A failure is a warning only if
// another member is active.
func (n *Node) leave(ctx context.Context) {
	if err := n.ring.Leave(ctx); err != nil {
		level := slog.LevelInfo
		if n.othersStay() {
			level = slog.LevelWarn
		}
		n.log.Log(ctx, level, "could not announce that this node leaves; the others may show it as failed for an hour", "error", err)
	}
}

// stop stops all parts of the node that exist so far.
func (n *Node) stop(ctx context.Context) error {
	n.checkTimer.stop()
	n.namesTimer.stop()
	var errs []error
	if n.snapshot != nil {
		errs = append(errs, n.closeRecords(), n.snapshot.stop())
	}
	if n.front != nil {
		errs = append(errs, n.front.Close(ctx))
	}
	if n.cluster != nil {
		errs = append(errs, n.cluster.Close())
	}
	if n.ring != nil {
		errs = append(errs, n.ring.Close())
	}
	n.closeWebhook(ctx)
	n.traces.Close(ctx)
	return errors.Join(errs...)
}

// left returns the time until the deadline of the context.
func left(ctx context.Context) time.Duration {
	if by, ok := ctx.Deadline(); ok {
		return time.Until(by)
	}
	return math.MaxInt64
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
