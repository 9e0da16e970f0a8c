package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"weir/cluster/internal/membership"
	"weir/internal/query"
	"weir/internal/records/blocks"
	"weir/rpc"
)

// Blocked returns the remaining duration of the caller's block, or 0. caller is the hash of the caller. Every node has all
// blocks, so this needs no call.
func (c *Cluster) Blocked(caller uint64) time.Duration {
	if c.blocks.Remaining(caller, 0) == 0 { // Most callers never had a block, which saves reading the clock.
		return 0
	}
	return c.blocks.Remaining(caller, c.clock())
}

// HasBlocks reports whether any caller is blocked, or was a second ago. It saves computing a hash for [Cluster.Blocked].
func (c *Cluster) HasBlocks() bool { return !c.blocks.IsEmpty() }

// Block is one blocked caller.
type Block struct {
	Caller uint64        // Caller is the hash of the caller. It is never 0.
	Rest   time.Duration // Rest is how long the block lasts from now on.
	Reason string        // Reason is the operator's explanation of the block. It must not contain the character 0.
	By     string        // By names the operator. Reason, By and a separating byte may have [blocks.MaxNote] bytes.
}

// Blocks returns all blocks.
func (c *Cluster) Blocks() (all []Block) {
	at := c.clock()
	for _, e := range c.blocks.Entries() {
		if rest := e.Until - at; rest > 0 {
			all = append(all, Block{e.Caller, time.Duration(rest), e.Reason, e.BlockedBy})
		}
	}
	return all
}

// Block blocks a caller from now on, at most for [blocks.MaxDuration], and replaces an earlier block. When Block returns, all
// reachable members enforce the block. unreached is the number of members that could not be reached, which learn of the block
// later. The only error is [blocks.ErrFull].
func (c *Cluster) Block(ctx context.Context, b Block) (unreached int, err error) {
	change, err := c.blocks.Block(b.Caller, c.clock(), c.self.Boot, b.Rest, b.Reason, b.By)
	if err != nil {
		return 0, err
	}
	_, unreached = c.spreadBlocks(ctx, change)
	return unreached, nil
}

// Unblock ends the block of a caller, and reports whether there was one. It also ends a block that
// this node does not know of yet.
func (c *Cluster) Unblock(ctx context.Context, caller uint64) (wasBlocked bool, unreached int) {
	change, wasBlocked := c.blocks.Unblock(caller, c.clock(), c.self.Boot)
	_, unreached = c.spreadBlocks(ctx, change)
	return wasBlocked, unreached
}

// AwaitBlocks waits until another member has sent its blocks, so that a joining node never admits
// a blocked caller. It returns at once if there is no other member.
func (c *Cluster) AwaitBlocks(ctx context.Context) error {
	for len(c.members.Load().living()) > 0 {
		if reached, _ := c.spreadBlocks(ctx); reached > 0 {
			break
		}
		select {
		case <-time.After(retryBlocksAfter):
		case <-ctx.Done():
			return fmt.Errorf("cluster: waiting for the list of blocked callers: %w", ctx.Err())
		}
	}
	return nil
}

// spreadBlocks exchanges blocks with all other members at the same time, beginning with the changes.
func (c *Cluster) spreadBlocks(ctx context.Context, changes ...blocks.Entry) (reached, unreached int) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	var succeeded atomic.Int64
	var calls sync.WaitGroup
	members := c.members.Load()
	for _, p := range members.living() {
		calls.Go(func() {
			// The error needs no report, because package rpc counts errors.
			if c.exchangeBlocksWith(ctx, membership.Patiently(memberPeer{c, p}), changes) == nil {
				succeeded.Add(1)
			}
		})
	}
	calls.Wait()
	reached = int(succeeded.Load())
	// Failed members count as unreached, because they may only be cut off, and still serve callers.
	return reached, len(members.byName) - reached
}

// blocksQuery carries blocks as text. Encoding and decoding them needs a clock, so the asking and the answering node do that
// themselves.
var blocksQuery = query.New("blocks", query.Text, query.Text)

const (
	exchangeBlocksEvery = time.Second
	retryBlocksAfter    = 10 * time.Millisecond // retryBlocksAfter applies while a joining node waits for its first blocks.
)

const _ = uint(rpc.MaxQuery - blocks.MaxText) // This compiles only if one query can carry all blocks.

// exchangeBlocksWith sends changes to another member. If the two sets still differ, both nodes
// exchange the missing entries.
func (c *Cluster) exchangeBlocksWith(ctx context.Context, member query.Sender, changes []blocks.Entry) error {
	for range 2 {
		answer, err := blocksQuery.Ask(ctx, member, c.blocks.Encode(changes, c.clock()))
		if err != nil || answer == "" {
			return err
		}
		_, theirs, err := blocks.Decode(answer, c.clock())
		if err != nil {
			return err
		}
		if changes = c.blocks.Merge(theirs, c.clock()); len(changes) == 0 {
			break
		}
	}
	return nil
}

// answerBlocks merges the entries of another node. If the sets still differ, it answers with all
// entries of this node.
func (c *Cluster) answerBlocks(_ context.Context, text string) (answer string, err error) {
	at := c.clock()
	digest, theirs, err := blocks.Decode(text, at)
	if err != nil {
		return "", &rpc.Error{Code: rpc.CodeInvalid, Text: err.Error()}
	}
	if c.blocks.Merge(theirs, at); c.blocks.Digest(at) == digest {
		return "", nil
	}
	return c.blocks.Encode(c.blocks.Entries(), at), nil
}

// exchangeBlocks exchanges blocks with a random member every second, so that a node that has missed
// a change gets it later.
func (c *Cluster) exchangeBlocks() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	c.workers.Go(func() {
		<-c.stop
		cancel()
	})
	for {
		select {
		case <-c.stop:
			return
		case <-time.After(c.untilNext(exchangeBlocksEvery)):
		}
		c.blocks.DropExpired(c.clock())
		if others := c.members.Load().living(); len(others) > 0 {
			p := memberPeer{c, others[rand.IntN(len(others))]}
			_ = c.exchangeBlocksWith(ctx, membership.Patiently(p), nil) // Package rpc counts errors.
		}
	}
}
