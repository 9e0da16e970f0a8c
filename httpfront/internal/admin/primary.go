package admin

import (
	"fmt"

	"weir/internal/overview"
	"weir/ring"
)

// primaryNotes returns a note if the member that this node's --primary names is not the primary, with the reason.
func (a *Admin) primaryNotes(view *ring.View) []overview.Note {
	wanted := a.Cluster.WantedPrimary()
	if wanted == "" || wanted == view.Primary() {
		return nil
	}
	if view.Primary() != "" {
		const format = "The primary is %s, but the --primary of %s names %s. Give all nodes the same"
		return []overview.Note{{Kind: "other_primary", Text: fmt.Sprintf(format, view.Primary(), a.Cluster.Self(), wanted)}}
	}
	why := wanted + " has not named itself as the primary. Check its --primary, and that this node reaches its --rpc port"
	if m, _ := view.Member(wanted); m.State != ring.Active {
		why = "the primary " + wanted + " is not an active member"
	}
	return []overview.Note{{Kind: "no_primary", Text: "The nodes divide the partitions in a ring, because " + why}}
}
