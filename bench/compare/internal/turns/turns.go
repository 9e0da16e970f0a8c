// Package turns compares running servers in many short turns.
//
// A shared machine's speed changes from second to second. Short turns give all sides the same good and bad moments,
// and a shuffled order keeps any side from always following the same one.
package turns

import (
	"context"
	"math/rand/v2"
	"time"

	"weir/bench/internal/load"
)

// The usual turn. It spans five of the batches in which nodes copy their counts, so that little of that work falls outside it.
const (
	Warmup = 50 * time.Millisecond
	Length = 250 * time.Millisecond
)

// Schedule says how often and how long each side runs.
type Schedule struct {
	Rounds         int // in each, every side has one turn
	Warmup, Length time.Duration
}

// Side is one side of a comparison.
type Side struct {
	Run func() (*load.Result, error)  // takes one turn
	CPU func() (time.Duration, error) // of its servers so far
}

// Take lets each side run once in each round. A turn ends when its servers are at rest.
func Take(ctx context.Context, rounds int, sides ...Side) (Results, error) {
	all := make(Results, len(sides))
	for range rounds {
		for _, i := range rand.Perm(len(sides)) {
			result, err := sides[i].Run()
			if err != nil {
				return nil, err
			}
			all[i] = append(all[i], result)
			if err := sides[i].AwaitRest(ctx); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// Servers are at rest if they use less than restCPU in restWindow.
const (
	restWindow  = 50 * time.Millisecond
	restCPU     = 15 * time.Millisecond
	restTimeout = 2 * time.Second
)

// AwaitRest waits while the servers still work for their last turn, so that they do not slow another side.
func (s Side) AwaitRest(ctx context.Context) error {
	for range restTimeout / restWindow {
		before, err := s.CPU()
		if err != nil {
			return err
		}
		select {
		case <-time.After(restWindow):
		case <-ctx.Done():
			return ctx.Err()
		}
		after, err := s.CPU()
		if err != nil || after-before < restCPU {
			return err
		}
	}
	return nil
}
