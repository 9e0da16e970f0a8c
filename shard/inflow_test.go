package shard

import (
	"fmt"
	"testing"
)

// counters is a room for 1,600 counts that holds only invented counters.
type counters struct{ held, refused int64 }

func (*counters) Capacity() int64              { return 1600 }
func (r *counters) Held() int64                { return r.held }
func (r *counters) Invented() int64            { return r.held }
func (r *counters) Counters() int64            { return r.held }
func (r *counters) Crowded() bool              { return r.held >= 800 }
func (r *counters) TurnedAway() (int64, int64) { return 0, r.refused }

func TestOnlyFreeCapacityRenewsTheAllowance(t *testing.T) {
	r := new(counters)
	g := newInflow(r)
	for _, step := range []struct {
		what                  string
		copies, keys, refused int64
		want                  string // the allowance, Overrun and StartedCrowded
	}{
		{"a start with a flood's counts", 950, 0, 0, "50 false true"},
		{"a hand-over", 400, 0, 0, "50 false true"},
		{"new keys", 0, 50, 49, "0 false true"},
		{"they have asked for a sixteenth", 0, 0, 1, "0 true true"},
		{"the copies leave", -400, 0, 0, "0 true true"},
		{"another hand-over", 400, 0, 0, "0 true true"},
		{"half of the counts expire", 0, -700, 0, "200 false false"},
		{"a hand-over after that", 500, 0, 0, "200 false false"},
		{"less than a sixteenth", 0, 99, 0, "101 false false"},
		{"a sixteenth", 0, 1, 0, "100 true false"},
	} {
		if step.copies > 0 {
			g.Expect()
		}
		r.held += step.copies + step.keys
		r.refused += step.refused
		g.Move(step.copies)
		g.Review(r.held)
		var allowance int64
		for g.Allows(r.held + allowance + 1) {
			allowance++
		}
		if got := fmt.Sprint(allowance, g.Overrun(), g.StartedCrowded()); got != step.want {
			t.Errorf("%s: got %s, want %s", step.what, got, step.want)
		}
	}
}
