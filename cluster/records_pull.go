package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"weir/internal/features"
	"weir/internal/records"
	"weir/rpc"
)

const (
	pullEvery = time.Second
	// catchUpPatience is how long a joining node goes on asking while no peer answers.
	catchUpPatience = 3 * time.Second
	// namesPatience is how long a joining node fetches names and history, once it has the overrides.
	namesPatience  = time.Minute
	retryPullAfter = 10 * time.Millisecond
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
func (c *Cluster) pullFrom(ctx context.Context, p *peer, tables ...records.Table) (caughtUp bool, err error) {
	caughtUp = true
	ask := func(query string) (string, error) {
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
	}
	news, err := c.records.set.Pull(records.Peer{Ask: ask, KnowsParts: p.has(features.Parts)}, tables...)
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
		if c.records.awaiting.Load() > 0 {
			continue // a second pull would compete with that for the overrides
		}
		if p := c.records.differing.Swap(nil); p != nil && p.takesRecords() {
			_, _ = c.pullFrom(ctx, p, records.Tables()...) // package rpc counts errors
		}
		if c.records.set.Digest() == 0 {
			continue
		}
		peers := slices.DeleteFunc(c.members.Load().living(), func(p *peer) bool {
			return !p.takesRecords() || c.peers.Silent(c.now(), p.node)
		})
		if len(peers) > 0 {
			_, _ = c.pullFrom(ctx, peers[rand.IntN(len(peers))], records.Tables()...)
		}
	}
}

// AwaitRecords fetches the records of the other members, so that a joining node never decides without an
// override. It asks all of them, because each may have writes that the others missed. It is content with
// fewer if one of those had caught up itself, and gives up when the rest stay silent for three seconds.
//
// The overrides come first, and may take any time. For names and history it waits at most a minute.
func (c *Cluster) AwaitRecords(ctx context.Context) error {
	c.records.awaiting.Add(1)
	defer c.records.awaiting.Add(-1)
	run := catchUp{Cluster: c, failed: make(map[*peer]bool)}
	err := run.await(ctx, records.Overrides)
	ctx, cancel := context.WithTimeout(ctx, namesPatience)
	defer cancel()
	if err := cmp.Or(err, run.await(ctx, records.Names)); err != nil {
		return err
	}
	c.records.caughtUp.Store(true)
	return nil
}

// catchUp is a call of AwaitRecords.
type catchUp struct {
	*Cluster
	failed   map[*peer]bool // the last pull from it has failed
	missing  []*peer        // after the last round of pulls
	deadline time.Time      // zero unless all members that are still needed are silent
}

// await pulls a table until enough members have sent it.
func (c *catchUp) await(ctx context.Context, table records.Table) error {
	for {
		missing := c.pullFromAll(ctx, table)
		c.missing = missing
		switch {
		case len(missing) == 0:
			c.deadline = time.Time{}
			return nil
		case slices.ContainsFunc(missing, c.answers):
			c.deadline = time.Time{}
		case c.deadline.IsZero():
			c.deadline = time.Now().Add(catchUpPatience)
		case time.Now().After(c.deadline):
			return fmt.Errorf("cluster: %d members have not sent their records", len(missing))
		}
		select {
		case <-time.After(retryPullAfter):
		case <-ctx.Done():
			return fmt.Errorf("cluster: waiting for the records: %w", ctx.Err())
		}
	}
}

// pullFromAll returns the members that have not sent the table, or none if one that had caught up has sent it.
func (c *catchUp) pullFromAll(ctx context.Context, table records.Table) (missing []*peer) {
	enough := false
	m := c.members.Load()
	missing = c.diedMeanwhile(m)
	for _, p := range m.living() {
		if p.lacks(features.Records) {
			continue
		}
		if hopeless := c.failed[p] && !c.answers(p); hopeless || !p.takesRecords() {
			missing = append(missing, p)
			continue
		}
		caughtUp, err := c.pullFrom(ctx, p, table)
		enough = enough || caughtUp
		if c.failed[p] = err != nil; c.failed[p] {
			missing = append(missing, p)
		}
	}
	if enough {
		return nil
	}
	return missing
}

// diedMeanwhile returns the members that were missing, and have failed since. Their records are still missing.
func (c *catchUp) diedMeanwhile(m *members) (dead []*peer) {
	for _, was := range c.missing {
		p := m.byName[was.node.Name]
		if p == nil || p.node != was.node {
			continue
		}
		if p.failed.Load() && !c.answers(p) {
			dead = append(dead, p)
		}
	}
	return dead
}

// answers reports whether the peer answers heartbeats.
func (c *Cluster) answers(p *peer) bool { return !c.peers.Silent(c.now(), p.node) }
