package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weir/internal/calendar"
)

// Refill describes an edit that makes the counts of a bucket or a rule start again from 0, so that callers regain its whole
// limit.
type Refill struct {
	Bucket string // Bucket is the name of a bucket, or the label of a rule.
	Reason string // Reason is a text such as "its key has changed from [caller] to [ip]".
}

// Refills returns the buckets and rules that do not keep their counts from the earlier policy of [Policy.After]. After
// [Policy.AfterWindows], it covers only periods and long quotas. It leaves out limits that are merely added or removed.
func (p *Policy) Refills() []Refill { return p.refills }

// noteChanges sets the refills and replacements that follow from changed signatures. calendars belongs to the earlier policy.
func (p *Policy) noteChanges(changes []signatureChange, calendars calendar.Book) {
	p.refills = nil
	for _, change := range changes {
		p.refills = append(p.refills, Refill{change.after.Name, change.reason})
	}
	p.replacements = replacementsAmong(changes, calendars)
}

// signatureChange explains why a limit does not find the counts of the limit that it replaces.
type signatureChange struct {
	before, after signature
	reason        string
}

// compareSignatures returns the limits whose counts start again after an edit.
func compareSignatures(before, after []signature) (changes []signatureChange) {
	had, has := byName(before), byName(after)
	var added []signature
	for _, c := range after {
		same := func(old signature) bool { return c.difference(old) == "" }
		switch olds := had[c.Name]; {
		case len(olds) == 0:
			added = append(added, c)
		case !slices.ContainsFunc(olds, same):
			changes = append(changes, signatureChange{olds[0], c, c.difference(olds[0])})
		}
	}
	removed := slices.DeleteFunc(slices.Clone(before), func(c signature) bool { return has[c.Name] != nil })
	moves := moved(had, has)
	hasMoved := make(map[string]bool)
	for _, m := range moves {
		hasMoved[m.before.Name] = true
		hasMoved[m.after.Name] = true
	}
	isMoved := func(c signature) bool { return hasMoved[c.Name] }
	return slices.Concat(changes, moves, renamed(slices.DeleteFunc(removed, isMoved), slices.DeleteFunc(added, isMoved)))
}

// byName indexes signatures by name. A name can have several, because two rules of a domain can have the same name.
func byName(signatures []signature) map[string][]signature {
	index := make(map[string][]signature, len(signatures))
	for _, c := range signatures {
		index[c.Name] = append(index[c.Name], c)
	}
	return index
}

// renamed returns the added limits that replace removed ones. A policy does not declare renames, so renamed guesses them in four
// passes. It pairs signatures that differ only by name, then signatures of the same kind, and then long quotas with the same key,
// each within one namespace. Last, it pairs signatures that differ only by their file.
func renamed(removed, added []signature) (changes []signatureChange) {
	for _, traits := range []func(signature) signature{
		func(c signature) signature { c.Name, c.Period, c.SharedBy = "", "", ""; return c },
		func(c signature) signature { return signature{Kind: c.Kind, Namespace: c.Namespace} },
		keyOfLongQuota,
		withoutFile,
	} {
		candidates, paired := make(map[signature][]signature), make(map[string]bool)
		for _, c := range removed {
			candidates[traits(c)] = append(candidates[traits(c)], c)
		}
		for _, c := range added {
			olds := candidates[traits(c)]
			if len(olds) == 0 {
				continue
			}
			candidates[traits(c)], paired[c.Name], paired[olds[0].Name] = olds[1:], true, true
			if c.counterName == "" || c.difference(olds[0]) != "" { // A rule with the field counter keeps its counts under that name.
				reason := fmt.Sprintf("its name is new, and the counts of the removed %q do not carry over", olds[0].Name)
				changes = append(changes, signatureChange{olds[0], c, reason})
			}
		}
		isPaired := func(c signature) bool { return paired[c.Name] }
		removed, added = slices.DeleteFunc(removed, isPaired), slices.DeleteFunc(added, isPaired)
	}
	return changes
}

// keyOfLongQuota reduces the signature of a long quota to its key and namespace. It returns any other signature unchanged.
func keyOfLongQuota(c signature) signature {
	if !c.isLongQuota() {
		return c
	}
	return signature{Key: c.Key, Namespace: c.Namespace}
}

// withoutFile removes the namespace from a signature, so that the signature stays equal if its file is renamed.
func withoutFile(c signature) signature {
	c.Name = strings.TrimPrefix(c.Name, Qualify(c.Namespace, ""))
	c.Namespace = ""
	return c
}

// routeRefills returns the buckets whose keys change because a route has renamed a parameter.
func (p *Policy) routeRefills(before *Policy) (refills []Refill) {
	for ns := range p.Namespaces() {
		if earlier, err := before.In(ns.Name); err == nil {
			refills = append(refills, ns.routeRefills(earlier)...)
		}
	}
	return refills
}

func (ns *Namespace) routeRefills(before *Namespace) (refills []Refill) {
	byPattern := make(map[string]*Route)
	for _, r := range before.Routes {
		byPattern[r.pattern()] = r
	}
	for _, r := range ns.Routes {
		old := byPattern[r.pattern()]
		if old == nil || old.Name == r.Name {
			continue
		}
		for _, listed := range r.Buckets {
			b := listed.Bucket
			counted := slices.ContainsFunc(old.Buckets, func(o RouteBucket) bool { return o.Bucket.Name == b.Name })
			moved := slices.ContainsFunc(b.Placeholders, func(name string) bool {
				return slices.Index(old.Params, name) != slices.Index(r.Params, name)
			})
			if counted && (moved || slices.Contains(b.Key, KeyRoute)) {
				refills = append(refills, Refill{b.Name, fmt.Sprintf("it counts by the route %q, which was %q", r.Name, old.Name)})
			}
		}
	}
	return refills
}

// pattern returns the route's name without the names of its parameters.
func (r *Route) pattern() string {
	segments := strings.Split(r.Path, "/")
	for i, s := range segments {
		if strings.HasPrefix(s, ":") {
			segments[i] = ":" + suffixOf(s)
		}
	}
	return r.Method + " " + strings.Join(segments, "/")
}

// prefixRefills returns the buckets that count addresses by a prefix whose length has changed.
func (p *Policy) prefixRefills(before *Policy) (refills []Refill) {
	from, to := cmp.Or(before.ClientIP.IPv6Prefix, 64), cmp.Or(p.ClientIP.IPv6Prefix, 64)
	if from == to {
		return nil
	}
	for _, b := range p.allBuckets() {
		if !slices.Contains(b.Parts(), KeyCaller) && !slices.Contains(b.Key, KeyAnonymous) {
			continue
		}
		if _, existed := before.BucketOrGlobal(b.Name); existed {
			refills = append(refills, Refill{b.Name, fmt.Sprintf("ipv6_prefix has changed from %d to %d, which concerns only IPv6 callers without account", from, to)})
		}
	}
	return refills
}
