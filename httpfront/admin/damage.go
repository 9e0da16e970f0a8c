package admin

import (
	"maps"
	"slices"
	"strings"

	"weir/cluster"
	"weir/cluster/faults"
)

// damages has the words by which a fault says that a node could not load all that it had stored. The kind does not
// tell, because it also stands for a full disk, which loses nothing while nodes run.
var damages = []string{"found damage in its changes", "found damage in its records", "cannot use its records in"}

// describeDamage says which members may lack counts or names because of a bad file.
func describeDamage(all map[string]cluster.MemberStatus) (reasons []string) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if slices.ContainsFunc(all[name].Faults, isDamage) {
			reasons = append(reasons, name+" could not load all of its files; see weir status")
		}
	}
	return reasons
}

func isDamage(f faults.Fault) bool {
	stored := f.Kind == faults.Snapshot || f.Kind == faults.Records
	return stored && slices.ContainsFunc(damages, func(words string) bool { return strings.Contains(f.Text, words) })
}
