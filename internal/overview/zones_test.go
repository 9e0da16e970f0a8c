package overview

import (
	"fmt"
	"strings"
	"testing"
)

// membersIn returns a member for each letter, which names its zone. A dash means no zone, and a capital a
// failed member.
func membersIn(letters string) (members []Member) {
	for i, letter := range strings.Split(letters, "") {
		m := Member{Name: fmt.Sprint("n", i+1), State: "active", Zone: strings.Trim(strings.ToLower(letter), "-")}
		if letter != strings.ToLower(letter) {
			m.State = "failed"
		}
		members = append(members, m)
	}
	return members
}

func TestZoneNotes(t *testing.T) {
	const (
		noBackups = "no_backups: The loss of a zone would lose counts, because --replicas is 0. Set it to 1\n"
		noZone    = "no_zone: The loss of a zone may lose counts, because the zone of n2, n3 is unknown. Give every node an --availability-zone\n"
		oneZone   = "one_zone: The loss of zone a would stop the cluster, because all active members are there. Start nodes in another zone\n"
		tooFew    = "too_few_left: The loss of zone b would leave 1 of 2 expected members, so no node would decide after a restart. Add nodes in other zones, or lower --expect\n"
		uneven    = "uneven_zones: Zone a has 3 of 4 active members, so the others keep all its replicas and may run out of capacity. Spread the nodes evenly\n"
	)
	for _, c := range []struct {
		zones            string
		replicas, expect int
		want             string
	}{
		{"---", 0, 3, ""},
		{"aabbcc", 1, 4, ""},
		{"AAbbcc", 1, 2, ""},
		{"abb", 1, 1, ""},
		{"abb", 1, 2, tooFew},
		{"abc", 0, 1, noBackups},
		{"a--", 1, 2, noZone},
		{"A--", 1, 2, noZone},
		{"a", 1, 1, oneZone},
		{"aaB", 0, 2, noBackups + oneZone},
		{"aaab", 1, 1, uneven},
		{"aaab", 0, 1, noBackups},
	} {
		got := ""
		for _, note := range ZoneNotes(membersIn(c.zones), c.replicas, c.expect) {
			got += note.Kind + ": " + note.Text + "\n"
		}
		if got != c.want {
			t.Errorf("%s with %d replicas and %d expected:\n%swant\n%s", c.zones, c.replicas, c.expect, got, c.want)
		}
	}
}
