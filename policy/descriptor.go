package policy

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"weir/leaky"
)

// A limit in a descriptor replaces the rule with all its fields, and needs no rule. With the same unit it uses the same
// bucket, unless the rule has share_threshold.
//
// If a request matches a rule with metadata or quota_mode, the response has dynamic_metadata: the domain, the
// descriptors, the merged metadata, in which the first descriptor wins, and in quotaModeViolations the indexes of
// exhausted quotas.

// Descriptor is one property of a request that a gateway sends in Envoy's protocol, such as its user or its path.
type Descriptor struct {
	Entries []Entry      // Entries has the keys and values that lead to a rule of the domain, and identify the count.
	Action  leaky.Action // Action is Take, Charge or Refund.
	Hits    int64        // Hits is the number of units to take, charge or refund.
	Own     *leaky.Rule  // Own is a result of [Unit.Rule] that replaces the domain's rule with all its settings. It may be nil.
}

// Entry is one key of a descriptor, with its value.
type Entry struct{ Key, Value string }

// label returns the entry as envoyproxy/ratelimit writes it in the names of metrics.
func (e Entry) label() string {
	if e.Value == "" {
		return e.Key
	}
	return e.Key + "_" + e.Value
}

// DescriptorPlan has the rule and the check that decide a descriptor. The zero value means that no limit applies.
type DescriptorPlan struct {
	// Rule is the domain's rule that the descriptor has matched. It is nil if the descriptor has its own limit.
	Rule  *DescriptorRule
	Check leaky.Check // Check identifies the count, and has the limit and the hits. It is zero if the rule is unlimited.
}

// Counts reports whether the descriptor has a bucket.
func (p *DescriptorPlan) Counts() bool { return p.Check.Fingerprint != 0 }

// PlanDescriptors returns a plan for each descriptor of a request. In an unknown domain no limit applies, not even a descriptor's
// own. Planning reads no clock, so the limiter applies fixed_windows afterwards.
func (p *Policy) PlanDescriptors(keys Keys, domain string, descriptors []Descriptor) []DescriptorPlan {
	plans := make([]DescriptorPlan, len(descriptors))
	tree, ok := p.Domain(domain)
	if !ok {
		return plans
	}
	var replaced []string
	for i := range descriptors {
		d := &descriptors[i]
		if r := tree.find(d.Entries); d.Own != nil {
			plans[i].Check = p.ownCheck(keys, domain, d, r)
		} else if r != nil {
			plans[i].Rule, replaced = r, append(replaced, r.Limit.Replaces...)
		}
	}
	for i := range plans {
		switch r := plans[i].Rule; {
		case r == nil || r.Limit.Unlimited:
		case slices.Contains(replaced, r.Limit.Name):
			plans[i].Rule = nil
		default:
			plans[i].Check = keys.descriptorCheck(domain, &descriptors[i], r, r.Limit.Rule, p.formerWindows[r.Bucket])
		}
	}
	return plans
}

// ownCheck returns the check of a descriptor whose own limit replaces a rule, which may be nil.
func (p *Policy) ownCheck(keys Keys, domain string, d *Descriptor, replaced *DescriptorRule) leaky.Check {
	if replaced != nil && p.formerWindows[replaced.Bucket] == d.Own.Window() {
		// The descriptor must not use the rule's former count, because each check of the rule would empty that count.
		domain += "\x00own"
	}
	return keys.descriptorCheck(domain, d, nil, *d.Own, 0)
}

// descriptorCheck returns the check of a descriptor. matched is the descriptor's rule, or nil if the descriptor has its own
// limit.
//
// Clients can invent any number of values, so these counts use the capacity for invented keys.
func (k Keys) descriptorCheck(domain string, d *Descriptor, matched *DescriptorRule, rule leaky.Rule, formerWindow time.Duration) leaky.Check {
	var buffer [512]byte
	key := appendPart(appendPart(buffer[:0], "descriptor"), domain)
	for _, e := range slices.Backward(d.Entries) {
		if matched != nil {
			if matched.ShareThreshold {
				e.Value = matched.Value
			}
			matched = matched.parent
		}
		key = appendPart(appendPart(key, e.Key), e.Value)
	}
	check := k.check(k.hashSubject(key), binary.BigEndian.AppendUint64(key, uint64(rule.Window())), true, rule, formerWindow)
	check.Cost = d.Hits
	return check
}

// LabelOf returns the rule's label for metrics. It includes those values of a matching descriptor that the rule asks to show.
func (r *DescriptorRule) LabelOf(entries []Entry) string {
	parts := make([]string, len(entries))
	for i, at := len(entries)-1, r; at != nil; i, at = i-1, at.parent {
		e := entries[i]
		if at.ShareThreshold || !r.DetailedMetric && !at.ValueToMetric {
			e.Value = at.Value
		}
		parts[i] = e.label()
	}
	return strings.Join(parts, ".")
}
