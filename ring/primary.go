package ring

import (
	"slices"

	"github.com/dchest/siphash"
)

// WithPrimary returns a view in which the named member owns every partition. Each replica is the partition's owner in the
// ring of the other members, with the usual rule for zones. If no active member has the name, the result is v.
//
// Call it after [View.WithZones], and before [View.Without].
func (v *View) WithPrimary(name string) *View {
	primary := slices.IndexFunc(v.members, func(m Member) bool { return m.Name == name && m.State == Active })
	if primary < 0 {
		return v
	}
	with := &View{digest: siphash.Hash(digest(v.members), 0, []byte(name)), members: v.members, primary: name}
	for p := range with.owners {
		with.owners[p] = int16(primary)
	}
	others := slices.Clone(v.members)
	others[primary].State = Leaving
	with.successors, _ = place(others)
	with.placeReplicas()
	return with
}

// Primary returns the name of the primary, or "" if the hash ring places the owners.
func (v *View) Primary() string { return v.primary }
