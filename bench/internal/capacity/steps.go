package capacity

import (
	"math"
	"time"

	"weir/bench/internal/load"
)

const (
	firstRate   = 500 // requests a second
	refinements = 3   // steps after the first rate that the cluster has missed twice
	maxSteps    = 24
	busyShare   = 0.85 // from which CPUs or connections count as exhausted
)

// Step is the result of one rate. Its counts include the warm-up.
type Step struct {
	Rate       float64          `json:"rate"`    // calls a second
	Allowed    int64            `json:"allowed"` // requests, like the next two
	Refused    int64            `json:"refused"`
	Degraded   int64            `json:"degraded"`
	Failed     int64            `json:"failed"` // calls
	Unsent     int64            `json:"unsent"` // calls that were due, but found no free connection
	Errors     map[string]int64 `json:"errors"`
	Latency    load.Percentiles `json:"latency_us"`
	Kept       bool             `json:"kept"`                // the p99, and no call was degraded, failed or unsent
	Bottleneck string           `json:"bottleneck,omitzero"` // in the generator: cpu, scheduling or connections
}

func newStep(r *load.Result, p99 time.Duration, cores int) Step {
	s := Step{Rate: r.Rate, Allowed: r.Admitted, Refused: r.Refused, Degraded: r.Degraded, Unsent: r.Unsent, Errors: r.Errors, Latency: r.Latency}
	for _, n := range r.Errors {
		s.Failed += n
	}
	allAnswered := s.isClean() && s.Unsent == 0 && r.Calls > 0
	goal := float64(p99.Microseconds())
	s.Kept = allAnswered && s.Latency.P99 <= goal
	switch {
	case s.Kept:
	case r.ClientCPU*r.CallsPerSecond/1e6 > busyShare*float64(cores):
		s.Bottleneck = "cpu"
	case r.Oversleep > goal/2:
		s.Bottleneck = "scheduling"
	case r.Busy > busyShare:
		s.Bottleneck = "connections"
	}
	return s
}

// isClean reports whether the cluster has decided each call exactly.
func (s *Step) isClean() bool { return s.Failed+s.Degraded == 0 }

// isInconclusive reports whether the generator alone may have missed the goal. It explains no failed or degraded call.
func (s *Step) isInconclusive() bool { return s.Bottleneck != "" && s.isClean() }

// nextRate returns the rate after these steps, or 0 at the end. It doubles the rate until the cluster misses one, and
// then halves the gap. One pause can spoil a p99, so a miss counts only if it comes twice while the rate doubles.
func nextRate(steps []Step, maxRate float64) float64 {
	var kept, missed float64
	refined := 0
	for i, s := range steps {
		if missed > 0 {
			refined++
		}
		isRepeat := i > 0 && steps[i-1].Rate == s.Rate
		if s.Kept {
			kept = s.Rate
		} else if isRepeat || missed > 0 {
			missed = s.Rate
		}
	}
	last := steps[len(steps)-1]
	switch {
	case len(steps) == maxSteps, refined == refinements, kept == maxRate:
		return 0
	case missed > 0:
		return math.Floor((kept + missed) / 2)
	case !last.Kept:
		return last.Rate
	}
	return min(2*kept, maxRate)
}
