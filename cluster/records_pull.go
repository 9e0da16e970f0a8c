package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"weir/internal/features"
	"weir/rpc"
)

const (
	pullEvery = time.Second
	// catchUpPatience is how long a joining node goes on asking while no peer answers.
	catchUpPatience = 3 * time.Second
	retryPullAfter  = 10 * time.Millisecond
)

// A pull and its answer begin with a byte of these flags, which describe the sender. The pull continues
// with the sender's name and the character 0. The rest belongs to package records.
const (
	flagCaughtUp = 1 << iota
	flagKeepsFile
)

func (c *Cluster) recordFlags() string {
	var flags byte
	if c.records.caughtUp.Load() {
		flags |= flagCaughtUp
	}
	if c.records.file != nil {
		flags |= flagKeepsFile
	}
	return string([]byte{flags})
}

// pullFrom fetches the records of a peer that this node lacks. It reports whether the peer itself had
// caught up when the pull began.
func (c *Cluster) pullFrom(ctx context.Context, p *peer) (caughtUp bool, err error) {
	caughtUp = true
	news, err := c.records.set.Pull(func(query string) (string, error) {
		answer, err := c.queryPatiently(ctx, p, subjectPull, c.recordFlags()+c.self.Name+"\x00"+query)
		if err != nil {
			return "", err
		}
		if answer == "" {
			return "", errors.New("cluster: empty answer about records")
		}
		caughtUp = caughtUp && answer[0]&flagCaughtUp != 0
		p.keepsRecords.Store(answer[0]&flagKeepsFile != 0)
		return answer[1:], nil
	})
	c.records.stats.Pulled.Add(uint64(news))
	return caughtUp && err == nil, err
}

func (c *Cluster) answerPull(_ context.Context, text string) (string, error) {
	name, query, _ := strings.Cut(text[min(1, len(text)):], "\x00")
	flags := c.recordFlags() // first, because they must not be newer than the answer
	answer, err := c.records.set.Answer(query)
	if err != nil {
		return "", &rpc.Error{Code: rpc.CodeInvalid, Text: err.Error()}
	}
	if p := c.members.Load().byName[name]; p != nil {
		p.keepsRecords.Store(text[0]&flagKeepsFile != 0)
		if answer != "" {
			c.records.differing.Store(p)
		}
	}
	return flags + answer, nil
}

// repairRecords sweeps the set every second, and pulls from a random peer and from one that has asked with
// other records. A node without records waits to be asked, so a cluster that uses none sends nothing.
func (c *Cluster) repairRecords(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(c.untilNext(pullEvery)):
		}
		c.records.set.Sweep()
		if p := c.records.differing.Swap(nil); p != nil && p.takesRecords() {
			_, _ = c.pullFrom(ctx, p) // package rpc counts errors
		}
		if c.records.set.Digest() == 0 {
			continue
		}
		peers := slices.DeleteFunc(c.members.Load().living(), func(p *peer) bool {
			return !p.takesRecords() || c.peers.Silent(c.now(), p.node)
		})
		if len(peers) > 0 {
			_, _ = c.pullFrom(ctx, peers[rand.IntN(len(peers))])
		}
	}
}

// AwaitRecords fetches the records of the other members, so that a joining node never decides without an
// override. It asks all of them, because each may have writes that the others missed. It is content with
// fewer if one of those had caught up itself, and gives up when the rest stay silent for three seconds.
func (c *Cluster) AwaitRecords(ctx context.Context) error {
	pulled := make(map[*peer]bool)
	for progress, enough := c.now(), false; ; {
		missing := 0
		for _, p := range c.members.Load().living() {
			if pulled[p] || p.lacks(features.Records) {
				continue
			}
			if p.takesRecords() {
				before := c.records.stats.Pulled.Load()
				caughtUp, err := c.pullFrom(ctx, p)
				pulled[p], enough = err == nil, enough || caughtUp
				if c.records.stats.Pulled.Load() != before {
					progress = c.now()
				}
			}
			if !pulled[p] {
				missing++
			}
		}
		if missing == 0 || enough {
			c.records.caughtUp.Store(true)
			return nil
		}
		if time.Duration(c.now()-progress) >= catchUpPatience {
			return fmt.Errorf("cluster: %d members have not sent their records", missing)
		}
		select {
		case <-time.After(retryPullAfter):
		case <-ctx.Done():
			return fmt.Errorf("cluster: waiting for the records: %w", ctx.Err())
		}
	}
}
