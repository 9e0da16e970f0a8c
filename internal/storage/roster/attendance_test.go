package roster

import "testing"

func TestAbsentAreThoseThatNoNodeHasSeen(t *testing.T) {
	for _, c := range []struct {
		name  string
		nodes []Attendance
		want  int
	}{
		{"two of three are back", []Attendance{{Awaited: []uint32{3}, Met: []uint32{2}}, {Awaited: []uint32{3}, Met: []uint32{1}}}, 1},
		{"an empty node replaces none", []Attendance{{Awaited: []uint32{2, 3}, Met: []uint32{4}}, {Met: []uint32{1}}}, 2},
		{"it left while a node was down", []Attendance{{Awaited: []uint32{3}, Met: []uint32{2}}, {Met: []uint32{1, 3}}}, 0},
		{"all have new names", []Attendance{{Awaited: []uint32{1, 2}, Renamed: true}, {Awaited: []uint32{1, 2}, Renamed: true}}, 0},
	} {
		if got := len(Absent(c.nodes)); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}
