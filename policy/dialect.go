package policy

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"time"

	"weir/internal/records/names"
	"weir/leaky"
)

// The built-in policy follows the conventions of a chat API: keyed_by, placeholders in the names of buckets, and
// special treatment of webhooks. This file turns them into properties that every bucket and route has.

// keying says how a bucket's key treats a request.
type keying struct {
	rank          uint8           // buckets of a route count in the order of their ranks
	optional      bool            // a request that lacks a part skips the bucket
	needsCaller   bool            // a request without account and address is forbidden
	ofCaller      bool            // the bucket is a caller's own, so only accounts have plans
	ofAccount     bool            // its key contains the account
	params        []string        // those of its key, and then its placeholders
	shape         uint64          // see names.Fields.Bucket
	nameHash      uint64          // see leaky.Penalty.Bucket
	windows       []time.Duration // see Bucket.keyWindows
	ordinary      choice          // for a request without flags, limits and overrides
	byCallerAlone bool
	anonymousOnly bool
}

// translate recognizes the chat API by two conventions that no other API shares. Its contract forbids unknown
// callers even on routes that count nothing, and has a peek report the refusal that a take would.
func (p *Policy) translate(routes []*Route) {
	isChat := p.Global != nil && !p.KeepSessions && slices.ContainsFunc(p.Buckets, func(b *Bucket) bool { return b.KeyedBy == ByEmail })
	p.bucketShaped = make(map[uint64]*Bucket)
	p.peeksInOrder, p.guardsFreeRoutes = isChat && !p.TakeAll, isChat
	for _, b := range append(slices.Clip(p.Buckets), p.Global) {
		if b == nil {
			continue
		}
		k := keying{rank: uint8(b.KeyedBy), optional: b.Optional, byCallerAlone: slices.Equal(b.Parts(), byCaller)}
		k.ofCaller, k.anonymousOnly = slices.Contains(b.Key, KeyCaller), slices.Contains(b.Key, KeyAnonymous)
		k.needsCaller = !b.Optional && (k.ofCaller || k.anonymousOnly)
		if b.Key == nil {
			k.optional, k.needsCaller, k.ofCaller = true, true, true
		}
		k.ofAccount = !k.anonymousOnly && (slices.Contains(b.Parts(), KeyCaller) || slices.Contains(b.Key, KeyAccount))
		k.params = slices.Clone(b.KeyParams)
		for _, name := range b.Placeholders {
			if !slices.Contains(k.params, name) {
				k.params = append(k.params, name)
			}
		}
		if !b.Period.IsZero() {
			sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", b.Name, keyText(b.Parts(), b.KeyParams), b.Window()))
			k.shape = binary.BigEndian.Uint64(sum[:])
			p.bucketShaped[k.shape] = b
		}
		if b.Wait > 0 && !b.Shadow {
			k.rank, p.waits = 2, true
		}
		k.nameHash = leaky.BucketHash(b.Name)
		k.windows = b.keyWindows()
		k.ordinary = b.ruleFor(brought{ownLimit: names.NoLimit}, nil, nil)
		b.keying = k
	}
	translateRoutes(slices.Values(routes))
}

func translateRoutes(routes iter.Seq[*Route]) {
	for r := range routes {
		r.hasSecret = r.HasParam(webhookID) && r.HasParam(webhookToken)
	}
}

const webhookID, webhookToken = "webhook_id", "token"

// hasSecret is Route.hasSecret, also for a request that names buckets instead of a route.
func hasSecret(route *Route, params Params) bool {
	return route != nil && route.hasSecret || route == nil && params[webhookID] != "" && params[webhookToken] != ""
}
