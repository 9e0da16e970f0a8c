package model

import (
	"slices"
	"time"
)

// Credentials has the kinds of credential: weir's own, and one that each policy declares.
var Credentials = []string{"session", "bot", "bearer", "admin_api_key", OwnCredential}

// OwnCredential is in the credentials of each policy.
const OwnCredential = "api_key"

// BlockCaller blocks one credential of an account, or else an address. A bearer without an application stands for all
// applications. It replaces an earlier block, so 0 ends that.
func (w *Weir) BlockCaller(c Caller, d time.Duration) { w.barred[callerKey(c)] = w.now.Add(d) }

// BlockNetwork is BlockCaller for all callers without an account in the subnet of an address.
func (w *Weir) BlockNetwork(address string, d time.Duration) {
	w.barred[subnetKey(address)] = w.now.Add(d)
}

func callerKey(c Caller) (k key) {
	k.addCaller(c)
	return k
}

func subnetKey(address string) key { return key{networks: networkOf(address, "subnet")} }

// barredFor returns how long an operator has blocked a caller or its network.
func (w *Weir) barredFor(c Caller) time.Duration {
	rest := max(w.barred[callerKey(c)].Sub(w.now), 0)
	if c.Account == "" {
		rest = max(rest, w.barred[subnetKey(c.IP)].Sub(w.now))
	}
	if c.Credential == "bearer" {
		c.Application = ""
		rest = max(rest, w.barred[callerKey(c)].Sub(w.now))
	}
	return roundUp(rest)
}

// BlocksParam reports whether an operator has blocked a param of the request, even if none of its buckets counts by that.
func (w *Weir) BlocksParam(r Request) bool {
	return slices.ContainsFunc(w.overrides, func(o Override) bool {
		return o.Blocked && o.Until.After(w.now) && r.Params[o.Subject.Param] == o.Subject.Value
	})
}

// Examine does to the counts what weir why does for a customer. Like an operator's peek, it moves a share to an edited window.
func (w *Weir) Examine(r Request) {
	r.Action = Peek
	r.Known = true
	for _, credential := range Credentials {
		r.Caller.Credential = credential
		for i := range w.policy.Buckets {
			w.examine(&w.policy.Buckets[i], &r)
		}
	}
}

func (w *Weir) examine(b *Bucket, r *Request) {
	k, missing := keyOf(b, r)
	if b.Kind != Window || missing != "" || b.skipsAccount(r) {
		return
	}
	if c := w.newCheck(b, k, r, 1); !c.skipped {
		mayOnlySearch := w.hadPlans[b.Name] && !c.bans() // of several former windows, a report empties only one
		w.unsure = w.unsure || mayOnlySearch && c.mayMoveShare()
		c.open("")
	}
}

// Preview notes what a preview may do beyond [Weir.Examine]. It also peeks at the counts that an unlimited plan skips.
func (w *Weir) Preview(s Subject) {
	for i := range w.policy.Buckets {
		b := &w.policy.Buckets[i]
		if b.Kind != Window || !b.CountsBy(s) {
			continue
		}
		for _, k := range keysOf(b, s) {
			c := w.newCheck(b, k, &Request{Action: Peek, Known: true}, 1)
			if c.limit.unlimited {
				c.limit = limitOf(b, claim{}, terms{})
				w.unsure = w.unsure || c.mayMoveShare()
			}
		}
	}
}
