package activity

import "encoding/json/v2"

// A node that has just started lacks its own earlier steps, and those of nodes that are gone. So the other nodes send it their
// copies, the latest first. Until the node has all ten minutes, its lists state where they begin.

// sinceKey is the key under which a request carries [Tracker].since. It cannot collide, because no node has an empty name.
const sinceKey = ""

// backfill has the steps of all nodes, from the step From up to the first step that the requesting node has.
type backfill struct {
	From  int64             `json:"from"`
	Steps map[string][]step `json:"steps"` // Steps has the steps that are not empty, by node.
}

// first returns the number of the first step that the lists cover.
func (r *Tracker) first() int64 { return max(r.since, r.current-Steps) }

// stepsBefore returns the latest steps before the given one, as many as fill about half a reply. It returns nil if this node has
// none.
func (r *Tracker) stepsBefore(number int64) *backfill {
	if number <= r.first() {
		return nil
	}
	e := &backfill{From: min(number, r.current), Steps: make(map[string][]step)}
	size := 0
	add := func(name string, h *history) {
		if s := h.at(e.From); !s.isEmpty() {
			text, _ := json.Marshal(s) // If this fails, encoding the reply fails too.
			size += len(text)
			e.Steps[name] = append(e.Steps[name], *s)
		}
	}
	for e.From > r.first() && size < maxReply/2 {
		e.From--
		add(r.config.Name, &r.own)
		for name, p := range r.peers {
			add(name, &p.history)
		}
	}
	return e
}

func (r *Tracker) mergeBackfill(e *backfill) {
	for name, steps := range e.Steps {
		for _, s := range steps {
			if name == r.config.Name {
				r.restoreOwn(s)
				continue
			}
			p := r.peer(name)
			p.until = max(p.until, s.Number)
			r.store(&p.history, s)
		}
	}
	r.since = min(r.since, e.From)
}

// restoreOwn adds a step of this node's previous run.
func (r *Tracker) restoreOwn(s step) {
	if s.Number < r.current {
		r.store(&r.own, s)
	}
}
