package weir

import (
	"context"
	"time"
)

// gateWindow is the window that all clients give a gate. A peek at a window cannot distinguish a pause from a queue, so a pause
// also closes a gate: a second bucket with the same key, from which no request takes. The odd length sets a gate apart from the
// application's own buckets.
const gateWindow = 999_983 * time.Millisecond

func gatesOf(checks []Check, cost int, pause time.Duration) (gates []Check) {
	for _, check := range checks {
		if check.Window != 0 {
			gates = append(gates, Check{Key: check.Key, Group: check.Group, Limit: 1, Window: gateWindow, Cost: &cost, Pause: pause})
		}
	}
	return gates
}

const (
	maxChecks = 1000        // maxChecks is the most checks that one call may have.
	tolerance = time.Second // tolerance is by how much the answers about a window and its gate may differ.
)

// isPaused reports whether any of the windows is paused, by a peek at them and their gates. A reset ends the pause of a window,
// but leaves its gate closed. So a closed gate counts only if its window stays in use for as long.
func (c *Client) isPaused(ctx context.Context, windows []Check) (bool, error) {
	peeks := gatesOf(windows, 1, 0)
	for _, window := range windows {
		window.Wait = 0
		peeks = append(peeks, window)
	}
	seen, err := c.Peek(ctx, Each, peeks...)
	if err != nil {
		return false, err
	}
	for i, gate := range seen.Checks[:len(windows)] {
		inUseFor := seen.Checks[len(windows)+i].ResetAfter.Duration
		if !gate.Allowed && gate.RetryAfter.Duration <= inUseFor+tolerance {
			return true, nil
		}
	}
	return false, nil
}

// requeue takes a new turn if the windows among the checks are paused. It updates the result, and returns the further delay.
func (c *Client) requeue(ctx context.Context, checks []Check, result *Checked) (Delay, error) {
	var windows []Check
	var indexes []int
	for i, check := range checks {
		if check.Wait != 0 {
			check.Wait = max(check.Wait-result.Delay.Duration, time.Millisecond)
			windows = append(windows, check)
			indexes = append(indexes, i)
		}
	}
	if paused, err := c.isPaused(ctx, windows); !paused {
		return Delay{}, err
	}
	again, err := c.Check(ctx, All, windows...)
	if err != nil {
		return Delay{}, err
	}
	for n, i := range indexes {
		result.Checks[i] = again.Checks[n]
	}
	result.Allowed = again.Allowed
	result.Reason = again.Reason
	result.Degraded = result.Degraded || again.Degraded
	result.Delay.Duration += again.Delay.Duration
	return again.Delay, nil
}
