package overview

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ZoneNotes returns the reasons why the loss of one availability zone would harm the cluster. It returns
// none if no member has a zone. replicas and expect are the settings of the node that answers.
//
// These reasons are notes, not faults, because a platform may set the zone of a cluster that is meant to have only one.
func ZoneNotes(members []Member, replicas, expect int) (notes []Note) {
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Zone != "" }) {
		return nil
	}
	add := func(kind, format string, args ...any) {
		notes = append(notes, Note{kind, fmt.Sprintf(format, args...)})
	}
	sizes, without := countZones(members)
	largest, others := "", len(without)
	for _, zone := range slices.Sorted(maps.Keys(sizes)) {
		others += sizes[zone]
		if sizes[zone] > sizes[largest] {
			largest = zone
		}
	}
	others -= sizes[largest]

	if replicas == 0 {
		add("no_backups", "The loss of a zone would lose counts, because --replicas is 0. Set it to 1")
	}
	if len(without) > 0 {
		add("no_zone", "The loss of a zone may lose counts, because the zone of %s is unknown. Give every node an --availability-zone", strings.Join(without, ", "))
	}
	if largest == "" {
		return notes
	}
	if others == 0 {
		add("one_zone", "The loss of zone %s would stop the cluster, because all active members are there. Start nodes in another zone", largest)
		return notes
	}
	if others < expect {
		add("too_few_left", "The loss of zone %s would leave %d of %d expected members, so no node would decide after a restart. Add nodes in other zones, or lower --expect", largest, others, expect)
	}
	if replicas > 0 && sizes[largest] > 2*others {
		add("uneven_zones", "Zone %s has %d of %d active members, so the others keep all its replicas and may run out of capacity. Spread the nodes evenly", largest, sizes[largest], sizes[largest]+others)
	}
	return notes
}

// countZones returns the number of active members in each zone, and the names of those without one.
func countZones(members []Member) (sizes map[string]int, without []string) {
	sizes = make(map[string]int)
	for _, m := range members {
		switch {
		case m.State != "active":
		case m.Zone == "":
			without = append(without, m.Name)
		default:
			sizes[m.Zone]++
		}
	}
	return sizes, without
}
