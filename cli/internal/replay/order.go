package replay

import "time"

const (
	// orderSlack is how far rounding to whole seconds can move a line's time and duration together.
	orderSlack = 2 * time.Second

	timeRemedy = "pass --logged-time arrival if the server logs when a request arrives, as Apache's %t does, or else --logged-time end"
)

// lineOrder tests the assumption that the times of a log are arrivals. A server writes each line when its request ends. So if the
// times are arrivals, a slow request makes them go back. If they are ends, the sums of time and duration go back instead.
type lineOrder struct {
	latestTime, latestSum int64 // These are in Unix nanoseconds.
	timesBack, sumsBack   int64 // These count the lines whose time, or whose sum, has gone back.
	slow                  int64 // slow counts the lines whose request is long enough for the assumption to matter.
}

func (o *lineOrder) add(r *rawEntry) {
	sum := r.at + int64(r.took)
	if o.latestTime-r.at >= int64(orderSlack) {
		o.timesBack++
	}
	if o.latestSum-sum >= int64(orderSlack) {
		o.sumsBack++
	}
	if r.took >= orderSlack {
		o.slow++
	}
	o.latestTime = max(o.latestTime, r.at)
	o.latestSum = max(o.latestSum, sum)
}

// suggestsEnds reports whether the order of the lines speaks against the assumption.
func (o *lineOrder) suggestsEnds() bool { return o.slow >= minSlow && o.sumsBack > o.timesBack }

// isOpen reports whether the assumption matters, and the order of the lines does not confirm it.
func (o *lineOrder) isOpen() bool { return o.slow >= minSlow && o.sumsBack >= o.timesBack }
