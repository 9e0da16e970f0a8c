package ring

import (
	"fmt"
	"regexp"
	"slices"
)

// zoneName matches the values that a label of Kubernetes can have, and a few more.
var zoneName = regexp.MustCompile(`^[A-Za-z0-9._-]{0,63}$`)

// CheckZone reports why a member cannot be in the availability zone. The empty name means no zone.
func CheckZone(name string) error {
	if !zoneName.MatchString(name) {
		return fmt.Errorf(`%.70q is not a zone; write up to 63 letters, digits, "-", "_" and ".", such as eu-west-1a`, name)
	}
	return nil
}

// WithZones returns a view in which each member is in the zone that zoneOf returns for it. Only
// replicas can differ from those of v, which must not be a result of [View.Without].
func (v *View) WithZones(zoneOf func(Member) string) *View {
	members := slices.Clone(v.members)
	for i, m := range members {
		members[i].Zone = zoneOf(m)
	}
	if slices.Equal(members, v.members) {
		return v
	}
	zoned := &View{digest: digest(members), members: members, owners: v.owners, successors: v.successors}
	zoned.placeReplicas()
	return zoned
}

// placeReplicas makes each partition's successor its replica, unless the successor is in the owner's zone. Then the replica is
// the next member on the hash ring outside that zone, if there is one. That member usually owns the partition once the zone has
// failed, so the partition need not move again.
//
// A member without a zone shares a zone with no other member. So its replicas stay where releases without zones expect them.
func (v *View) placeReplicas() {
	v.replicas = v.successors
	var ring *circle
	for p, successor := range v.successors {
		if successor == noOwner {
			continue
		}
		zone := v.members[v.owners[p]].Zone
		if zone == "" || zone != v.members[successor].Zone {
			continue
		}
		if ring == nil {
			ring = newCircle(v.members)
		}
		if next := ring.next(p, func(m int16) bool { return v.members[m].Zone != zone }); next != noOwner {
			v.replicas[p] = next
		}
	}
}
