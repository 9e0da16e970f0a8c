package customers

import (
	"fmt"
	"time"
)

// NoteShadowRefusal is [Service.NoteRefusal] for a request that a limit in shadow mode would have refused.
func (sv *Service) NoteShadowRefusal(r *Refused) string {
	r.showsAccount = sv.ShowsAccounts.Load()
	r.dropNeedless(sv.engine.Policy())
	return sv.shadows.add(r, sv.engine.Now(), sv.engine.Policy(), sv.engine.Keys)
}

// searchShadows returns what limits in shadow mode would have refused on this node, the latest first.
func (sv *Service) searchShadows(s Search) (refusals []Refusal) {
	for _, r := range sv.shadows.latest(sv.engine.Now(), s.matches) {
		r.Shadow = true
		r.First = r.First.UTC().Truncate(time.Second)
		r.Last = r.Last.UTC().Truncate(time.Second)
		if r.caller != 0 {
			r.CallerHash = fmt.Sprintf("%016x", r.caller)
		}
		refusals = append(refusals, r.Refusal)
	}
	return refusals
}
