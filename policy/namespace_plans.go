package policy

// Overrides belong to the cluster, but each application has plans of its own. If an override gives acme the blog's GOLD, acme
// must keep the shop's PRO. So the buckets of a file skip an override's plan if that file names none of its flags. The other
// files do not matter, because a mistake in the blog's file must not change the shop's limits. A plan without flags applies
// everywhere.

import (
	"slices"

	"weir/internal/records/override"
)

// separatePlans gives each bucket the set of flags that its file names.
func (p *Policy) separatePlans() {
	for ns := range p.Namespaces() {
		flags := make(map[string]bool)
		for _, b := range ns.declaredBuckets() {
			b.flagsOfFile = flags
			for _, f := range b.Flags {
				flags[f.Flag] = true
			}
		}
	}
}

func (b *Bucket) fileNames(flag string) bool { return b.flagsOfFile[flag] }

// SkipsPlan reports whether the bucket ignores an override's plan with these flags, because it is meant for other namespaces.
func (b *Bucket) SkipsPlan(flags []string) bool {
	return b.flagsOfFile != nil && len(flags) > 0 && !slices.ContainsFunc(flags, b.fileNames)
}

// withoutSkippedPlans removes the latest plans from a subject's terms, until it reaches a plan that the bucket does not skip.
func (b *Bucket) withoutSkippedPlans(t *override.Terms) *override.Terms {
	anyFlag := func(string) bool { return true }
	for b.flagsOfFile != nil && t.AnyFlag(anyFlag) && !t.AnyFlag(b.fileNames) {
		t = t.WithoutPlan()
	}
	return t
}

// plan returns the terms with the most recently set plan that applies in a bucket, or nil.
func (ts terms) plan(b *Bucket) (found *override.Terms, from override.Origin) {
	for _, t := range ts {
		t = b.withoutSkippedPlans(t)
		origin, hasPlan := t.Plan()
		if !hasPlan {
			continue
		}
		if found == nil || origin.At > from.At {
			found, from = t, origin
		}
	}
	return found, from
}
