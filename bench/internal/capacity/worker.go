package capacity

import (
	"errors"

	"weir/bench/internal/load"
	weir "weir/clients/go"
)

// worker is a [load.Caller] whose keys are the indexes of requests.
type worker struct {
	sender
	requests []*request
	releases []*request // for the slots of the latest call
}

// Call implements [load.Caller].
func (w *worker) Call(keys []uint64, verdicts []load.Verdict, _ bool) error {
	takes := make([]*request, len(keys))
	for i, key := range keys {
		takes[i] = w.requests[key]
	}
	answers, err := w.send(takes)
	if err != nil {
		return err
	}
	for i, a := range answers {
		if a.Allowed {
			verdicts[i] = load.Allowed
			takes[i].allowed.Add(1)
		} else {
			verdicts[i] = load.Refused
			takes[i].refused.Add(1)
		}
		if a.Degraded {
			verdicts[i] |= load.Degraded
		}
		if a.Hold != "" {
			w.releases = append(w.releases, takes[i].with(weir.Release, a.Hold))
		}
		if a.Error != nil {
			err = a.Error
		}
	}
	return err
}

// Finish releases the slots of the latest call.
func (w *worker) Finish() error {
	if len(w.releases) == 0 {
		return nil
	}
	answers, err := w.send(w.releases)
	w.releases = w.releases[:0]
	for _, a := range answers {
		if a.Error != nil {
			return a.Error
		}
		if a.Degraded {
			return errors.New("the release of a slot was degraded")
		}
	}
	return err
}
