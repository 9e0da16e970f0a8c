package ask

import (
	"strings"
	"testing"

	"weir/internal/overview"
)

func TestStatusShowsZonesAndNotesAsText(t *testing.T) {
	c := cluster{
		Name: "one", Label: "weir",
		Members: []overview.Member{{Name: "one", State: "active", Zone: "a\x1b[2J"}, {Name: "two", State: "active"}},
		Notes:   []overview.Note{{Text: "Zone a\x1b[2J\n"}},
	}
	const want = `Cluster weir, as one sees it

MEMBER  STATE   OWNED  REPLICAS  COUNTS  VERSION  POLICY  ANSWERS  ZONE
one     active      0         0       -                   yes      a\u001b[2J
two     active      0         0       -                   yes      -

Replication lag 0.000s; partitions moving 0, given 0, taken 0

No faults
Note: Zone a\u001b[2J\u000a
`
	if got := c.describe(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestStatusShowsTheWayBackOnlyWhenItMatters(t *testing.T) {
	open := &overview.Rollback{Release: "5671c91", Text: "Can go back"}
	for _, tt := range []struct {
		name, label, versions string
		rollback              *overview.Rollback
		want                  string
	}{
		{"one node", "weir", "a", open, ""},
		{"one release", "weir", "a a a", open, ""},
		{"an upgrade", "weir", "a a b", open, "\nDowngrade: Can go back\n"},
		{"a node that does not say", "weir", "a b", nil, ""},
	} {
		c := cluster{Label: tt.label, Rollback: tt.rollback}
		for version := range strings.FieldsSeq(tt.versions) {
			c.Members = append(c.Members, overview.Member{Version: version})
		}
		if _, got, _ := strings.Cut(c.describe(), "No faults\n"); got != tt.want {
			t.Errorf("%s: the status ends with %q, want %q", tt.name, got, tt.want)
		}
	}
}
