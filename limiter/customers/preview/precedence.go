package preview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/english"
	"weir/internal/fair"
	"weir/internal/records/override"
	"weir/policy"
)

// field is a part of an override, such as its flags or one limit. If several overrides set the same field, only one of them
// applies.
type field struct {
	name   string // name is the field's name in the API.
	bucket string // bucket is the bucket of a limit. It is empty for the other fields.
}

var flagsField, dayField, zoneField = field{name: "flags"}, field{name: "billing_day"}, field{name: "zone"}

func limitField(bucket string) field { return field{"limits", bucket} }

func (f field) String() string { return strings.TrimSuffix(f.name+"."+f.bucket, ".") }

// appliesIn reports whether the field has a meaning in a bucket.
func (f field) appliesIn(b *policy.Bucket) bool {
	switch f {
	case flagsField:
		return len(b.Flags) > 0
	case dayField:
		return b.Period.IsMonth()
	case zoneField:
		return b.Period.HasZone()
	}
	return f.bucket == b.Name
}

// setting is the value that an override gives a field.
type setting struct {
	field                    // field is the part of the override, such as its flags or its limit in one bucket.
	value string             // value is a text that is equal for equal values, so that only differing settings count as a conflict.
	by    *override.Override // by is the override that has the setting. Its time decides which setting wins.
}

// isSkippedBy reports whether the setting is a plan that is meant for other namespaces than the bucket's.
func (s setting) isSkippedBy(b *policy.Bucket) bool {
	return s.field == flagsField && b.SkipsPlan(s.by.Flags)
}

// ban is the value of a limit that refuses everything.
const ban = "0"

// planOf returns a text that is equal for overrides with the same flags.
func planOf(o *override.Override) string {
	return strings.Join(slices.Sorted(slices.Values(o.Flags)), " ")
}

func settingsOf(o *override.Override) (list []setting) {
	if o.Flags != nil {
		list = append(list, setting{flagsField, planOf(o), o})
	}
	for _, bucket := range slices.Sorted(maps.Keys(o.Limits)) {
		list = append(list, setting{limitField(bucket), strconv.FormatInt(o.Limits[bucket], 10), o})
	}
	if o.BillingDay != 0 {
		list = append(list, setting{dayField, strconv.Itoa(o.BillingDay), o})
	}
	if o.Zone != "" {
		list = append(list, setting{zoneField, o.Zone, o})
	}
	return list
}

// winners returns the setting that applies for each field. overrides belong to one subject, and have the latest last.
func winners(overrides []override.Override) map[field]setting {
	won := make(map[field]setting)
	for i := range overrides {
		for _, s := range settingsOf(&overrides[i]) {
			won[s.field] = s
		}
	}
	return won
}

// rivals summarizes the settings of one field by all subjects of a param. Two settings suffice to find the latest setting that
// differs from any given value.
type rivals struct {
	// latest is the latest setting, and other is the latest one with a different value. Each is zero if there is none.
	latest, other setting
}

func (r *rivals) add(s setting) {
	switch {
	case r.latest.by == nil:
		r.latest = s
	case isLater(s.by, r.latest.by):
		if s.value != r.latest.value {
			r.other = r.latest
		}
		r.latest = s
	case s.value == r.latest.value:
	case r.other.by == nil, isLater(s.by, r.other.by):
		r.other = s
	}
}

// isLater orders overrides by their times, and those of one import by their subjects.
func isLater(a, b *override.Override) bool {
	if a.At.Equal(b.At) {
		return a.Subject.Value < b.Subject.Value
	}
	return a.At.After(b.At)
}

// rivalIn returns the latest override that gives a bucket another value than s does, or nil.
func (r rivals) rivalIn(b *policy.Bucket, s setting) *override.Override {
	for _, rival := range []setting{r.latest, r.other} {
		if rival.by != nil && rival.value != s.value && !rival.isSkippedBy(b) {
			return rival.by
		}
	}
	return nil
}

// Precedence says which parts of overrides do not apply because others take precedence. It is not safe for concurrent use.
type Precedence struct {
	world world // world has the policy, and the overrides that are compared.
	// shared has the buckets whose keys have several subjects, such as an account and an org, so that their overrides can compete.
	// It is empty if overrides are not compared across subjects.
	shared []*policy.Bucket
	// rivals has the latest settings of each field among all subjects of a param, by that param. It caches [Precedence.rivalsOf],
	// which takes a pass over their overrides.
	rivals map[string]map[field]rivals
}

// Precedence returns the precedence of the overrides in force. Where a bucket's key has several subjects, acrossSubjects also
// compares theirs, which costs a pass over the overrides of each further param.
func (v *Previewer) Precedence(acrossSubjects bool) *Precedence {
	return newPrecedence(world{v.Policy(), v.Overrides.Draft(v.Now().UnixNano())}, acrossSubjects)
}

func newPrecedence(w world, acrossSubjects bool) *Precedence {
	p := &Precedence{world: w, rivals: make(map[string]map[field]rivals)}
	for _, b := range w.policy.Buckets {
		if acrossSubjects && len(b.Subjects()) > 1 {
			p.shared = append(p.shared, b)
		}
	}
	return p
}

func (p *Precedence) rivalsOf(param string) map[field]rivals {
	if known, ok := p.rivals[param]; ok {
		return known
	}
	all := make(map[field]rivals)
	subjects := 0
	for terms := range p.world.overrides.OfParam(param) {
		subjects++
		fair.Yield(subjects)
		for f, s := range winners(terms.Overrides()) {
			r := all[f]
			r.add(s)
			all[f] = r
		}
	}
	p.rivals[param] = all
	return all
}

// eachNeighbour calls f with each other param that is in a bucket's key together with the override's param.
func (p *Precedence) eachNeighbour(o *override.Override, f func(b *policy.Bucket, param string, theirs map[field]rivals)) {
	for _, b := range p.shared {
		for _, param := range b.Subjects() {
			if param != o.Subject.Param && countsBy(b, o.Subject.Param) {
				f(b, param, p.rivalsOf(param))
			}
		}
	}
}

// Overruled names each part of an override that another one overrules, as in `flags, by the override "plan"`.
func (p *Precedence) Overruled(o *override.Override) []string {
	if o.Blocked {
		return nil
	}
	siblings := p.world.overrides.Terms(o.Subject).Overrides()
	if i := slices.IndexFunc(siblings, func(s override.Override) bool { return s.Blocked }); i >= 0 {
		return []string{"all limits, by the block" + untilOf(&siblings[i])}
	}
	if len(siblings) == 1 && len(p.shared) == 0 {
		return nil
	}
	causes, standing := p.overruledBySiblings(o, siblings)
	p.eachNeighbour(o, func(b *policy.Bucket, _ string, theirs map[field]rivals) {
		note := func(part, what string, by *override.Override) {
			causes = append(causes, fmt.Sprintf("%s in %s, by %sthe %s%s, where a request has both", part, b.Name, what, Describe(by.Subject, by.Name), untilOf(by)))
		}
		limits := theirs[limitField(b.Name)]
		for _, s := range standing {
			rival := theirs[s.field].rivalIn(b, s)
			switch {
			case !s.appliesIn(b), s.isSkippedBy(b):
			case s.field == flagsField && overrulingPlan(b, o, siblings) != nil:
			case rival != nil && !rival.At.Before(o.At):
				note(s.name, "", rival)
			case s.field == flagsField && limits.latest.by != nil && hasFlag(b, o.Flags...):
				note(s.name, "the limit of ", limits.latest.by)
			}
		}
	})
	return causes
}

// overrulingPlan returns the override whose plan replaces that of o in a bucket, or nil. siblings has all overrides of the subject,
// the latest last.
func overrulingPlan(b *policy.Bucket, o *override.Override, siblings []override.Override) *override.Override {
	for i := range slices.Backward(siblings) {
		latest := &siblings[i]
		if latest.Flags == nil || b.SkipsPlan(latest.Flags) {
			continue
		}
		if planOf(latest) == planOf(o) {
			return nil
		}
		return latest
	}
	return nil
}

// describeOverruledPlan says which siblings overrule the plan of o. Each namespace skips the plans that its file does not mention,
// so the texts name the namespaces, unless one sibling wins wherever the plan has a meaning.
func (p *Precedence) describeOverruledPlan(o *override.Override, siblings []override.Override) (causes []string) {
	// wonBy has the namespaces in which each sibling wins. Under nil, it has those in which the plan of o applies.
	wonBy := make(map[*override.Override][]string)
	seen := make(map[string]bool)
	for _, b := range BucketsOf(p.world.policy) {
		name := cmp.Or(b.Namespace(), policy.DefaultNamespace)
		if seen[name] || !flagsField.appliesIn(b) || b.SkipsPlan(o.Flags) {
			continue
		}
		seen[name] = true
		winner := overrulingPlan(b, o, siblings)
		wonBy[winner] = append(wonBy[winner], name)
	}
	for i := range siblings {
		names, by := wonBy[&siblings[i]], describeSibling(&siblings[i])
		switch len(names) {
		case 0:
		case len(seen):
			causes = append(causes, "flags, by "+by)
		case 1:
			causes = append(causes, fmt.Sprintf("flags in the namespace %s, by %s", names[0], by))
		default:
			causes = append(causes, fmt.Sprintf("flags in the namespaces %s, by %s", english.List(names, "and"), by))
		}
	}
	return causes
}

// overruledBySiblings describes the parts of o that other overrides of its subject overrule, and returns the settings that still
// apply. A plan is always among those, because [overrulingPlan] decides about it in each bucket.
func (p *Precedence) overruledBySiblings(o *override.Override, siblings []override.Override) (causes []string, standing []setting) {
	won := winners(siblings)
	if o.Flags != nil {
		causes = p.describeOverruledPlan(o, siblings)
		for _, b := range BucketsOf(p.world.policy) {
			by := won[limitField(b.Name)].by
			if by != nil && by.Name != o.Name && hasFlag(b, o.Flags...) && overrulingPlan(b, o, siblings) == nil {
				causes = append(causes, fmt.Sprintf("flags in %s, by the limit of %s", b.Name, describeSibling(by)))
			}
		}
	}
	for _, s := range settingsOf(o) {
		winner := won[s.field]
		if s.field != flagsField && winner.by != nil && winner.value != s.value {
			causes = append(causes, fmt.Sprintf("%s, by %s", s.field, describeSibling(winner.by)))
			continue
		}
		standing = append(standing, s)
	}
	for _, bucket := range slices.Sorted(maps.Keys(o.Extra)) {
		if winner := won[limitField(bucket)]; winner.value == ban {
			causes = append(causes, fmt.Sprintf("extra.%s, by the ban of %s", bucket, describeSibling(winner.by)))
		}
	}
	return causes, standing
}

func describeSibling(o *override.Override) string {
	if o.Name == "" {
		return "the override without a name" + untilOf(o)
	}
	return fmt.Sprintf("the override %q%s", o.Name, untilOf(o))
}

func untilOf(o *override.Override) string {
	if o.Until.IsZero() {
		return ""
	}
	return " until " + utc(o.Until)
}

// warn reports each way in which an override competes with the overrides of another part of a key. The texts name no subject, so
// that the overrides of a list yield equal texts, which the effect shows only once.
func (p *Precedence) warn(o *override.Override, report func(string)) {
	p.eachNeighbour(o, func(b *policy.Bucket, param string, theirs map[field]rivals) {
		own, other := policy.PartOf(o.Subject.Param), policy.PartOf(param)
		for _, s := range settingsOf(o) {
			if !s.appliesIn(b) || s.isSkippedBy(b) {
				continue
			}
			if theirs[s.field].rivalIn(b, s) != nil {
				both := english.List([]string{min(own, other), max(own, other)}, "and")
				report(fmt.Sprintf("overrides of %s both set %s in %s. The later one wins, so equal customers can get different limits; "+
					"set them for one part of the key only", both, s.name, b.Name))
			}
			if s.field == limitField(b.Name) && flagsField.appliesIn(b) && theirs[flagsField].latest.by != nil {
				report(fmt.Sprintf("in %s, a limit for %s overrules the plans that overrides of %s set", b.Name, own, other))
			}
		}
	})
}
