package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/english"
)

// A signature has every setting on which the fingerprints of a bucket or a rule depend, except for the window, whose
// changes [Policy.After] bridges. An edit that changes the signature makes the counts start again from 0. Operators read the
// texts, and snapshots store them, so the texts must not change.
type signature struct {
	Name   string `json:"name"`             // Name is the name of the bucket, or the label of the rule.
	Kind   string `json:"kind"`             // Kind says how it counts, such as window, period or lockout.
	Key    string `json:"key"`              // Key has the parts of its key as the policy file spells them, such as [params.org].
	Length int64  `json:"length,omitempty"` // Length is the length of a period in seconds, and 0 for other kinds.
	Period string `json:"period,omitempty"` // Period is the period as the policy file has it.

	// Span is the span of a fixed or rolling bucket, in seconds. The fingerprints of a fixed one do not depend on it.
	Span int64 `json:"span,omitempty"`

	// Namespace names the file that declares the bucket or the rule. SharedBy names the further files that count in it, with spaces
	// between them.
	Namespace string `json:"namespace,omitempty"`
	SharedBy  string `json:"shared_by,omitempty"`

	// counterName is the name under which rules of operations share their counts, or "". Such a rule keeps its counts if it is
	// renamed. Snapshots do not hold it.
	counterName string
}

// signatures returns the signatures of all buckets and rules.
func (p *Policy) signatures() []signature {
	return slices.Concat(p.bucketSignatures(), p.operationSignatures(), p.descriptorSignatures())
}

func (p *Policy) bucketSignatures() (signatures []signature) {
	for _, b := range p.Buckets {
		kind := b.kind()
		c := signature{Name: b.Name, Kind: kind.Field.String(), Key: keyText(b.Parts(), b.KeyParams)}
		c.Namespace = b.namespace
		c.SharedBy = strings.Join(b.sharedBy, " ")
		switch {
		case kind.Calendar:
			c.Length, c.Period = int64(b.Window().Seconds()), b.Period.String()
		case !kind.Carries && !kind.RunsOn: // The counts of this kind start again under another window.
			c.Kind += " " + b.Window().String()
		}
		if kind.Cells > 0 {
			c.Span = int64(b.Window().Seconds())
		}
		signatures = append(signatures, c)
	}
	return signatures
}

// length returns the length of the period or span, or 0 if the signature has neither.
func (s signature) length() time.Duration { return time.Duration(s.Length+s.Span) * time.Second }

// isLongQuota reports whether the signature has a period or span of a day or more, like [Bucket.IsLongQuota].
func (s signature) isLongQuota() bool { return isLong(s.length()) }

// describe returns a quota's signature in the words of the policy file, such as "monthly" (period: month, key: [params.org]).
func (s signature) describe() string {
	field, _, _ := strings.Cut(s.Kind, " ")
	return fmt.Sprintf("%q (%s: %s, key: %s)", s.Name, field, cmp.Or(s.Period, english.Duration(s.length())), s.Key)
}

func (p *Policy) operationSignatures() (signatures []signature) {
	for _, r := range p.OperationRules {
		c := signature{Name: r.Label, Kind: r.Kind.String(), Key: keyText(r.Key, r.KeyParams), Namespace: r.namespace}
		c.counterName = r.Counter
		switch {
		case r.SlowMode:
			c.Kind = "slow mode"
		case r.Kind == CooldownStart, r.Kind == AfterIssue: // These kinds use the same counts as a cooldown.
			c.Kind = CooldownRule.String()
		}
		signatures = append(signatures, c)
	}
	return signatures
}

func (p *Policy) descriptorSignatures() (signatures []signature) {
	for d, r := range p.DescriptorRules() {
		if r.Limit.Unlimited {
			continue
		}
		var parts []string
		for at := r; at != nil; at = at.parent {
			part := at.Key
			if at.ShareThreshold {
				part += " with share_threshold"
			}
			parts = append(parts, part)
		}
		slices.Reverse(parts)
		kind := "descriptor"
		if d.FixedWindows {
			kind += " in fixed windows of " + r.Limit.Rule.Window().String()
		}
		signatures = append(signatures, signature{Name: r.Bucket, Kind: kind, Key: "[" + strings.Join(parts, ", ") + "]"})
	}
	slices.SortFunc(signatures, func(a, b signature) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Key, b.Key)) })
	return signatures
}

// keyText returns a key as the policy file spells it. The part anonymous is written as caller, because both use the same counts.
func keyText(parts []KeyPart, params []string) string {
	texts := make([]string, len(parts))
	for i, part := range parts {
		switch texts[i] = part.String(); part {
		case KeyParam:
			texts[i], params = "params."+params[0], params[1:]
		case KeyAnonymous:
			texts[i] = KeyCaller.String()
		}
	}
	return "[" + strings.Join(texts, ", ") + "]"
}

// difference returns why the counts start again if this signature replaces an earlier one, or "" if the counts stay. It ignores
// the names of both.
func (s signature) difference(before signature) string {
	switch {
	case s.Kind != before.Kind:
		return fmt.Sprintf("its kind has changed from %s to %s", before.Kind, s.Kind)
	case s.Length != before.Length:
		return fmt.Sprintf("its period has changed from %s to %s", before.Period, s.Period)
	case s.Key != before.Key:
		return fmt.Sprintf("its key has changed from %s to %s", before.Key, s.Key)
	case s.counterName != before.counterName:
		return fmt.Sprintf("its counter has changed from %s to %s", cmp.Or(before.counterName, "its own"), cmp.Or(s.counterName, "its own"))
	}
	return ""
}
