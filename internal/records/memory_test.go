package records

import (
	"fmt"
	"slices"
	"testing"
)

func TestLeastMemoryIsThatOfTheSmallestMember(t *testing.T) {
	var m Memory
	m.SetOwn(500)
	for _, step := range []struct {
		what    string
		stated  map[string]int64
		members []string
		want    int64
	}{
		{"a member states none", map[string]int64{"b": 0, "c": 900}, []string{"b", "c"}, 500},
		{"a smaller member", map[string]int64{"b": 200, "c": 300}, []string{"b", "c"}, 200},
		{"it is silent", map[string]int64{"c": 300}, []string{"b", "c"}, 200},
		{"it has grown", map[string]int64{"b": 800}, []string{"b", "c"}, 300},
		{"the smallest has left", nil, []string{"b"}, 500},
	} {
		m.Learn(step.stated, func(name string) bool { return slices.Contains(step.members, name) })
		same(t, step.what, m.Least(), step.want)
	}
}

func TestReferenceLeadsToTheLatestEntryOfItsKey(t *testing.T) {
	n := newNode(t, 1)
	var refs []Ref
	for _, e := range n.write(set("a", "1"), set("b", "1"), Record{Table: Names, Key: "c", Value: "1", Expires: epoch.Add(day)}) {
		refs = append(refs, n.RefOf(e))
	}
	n.write(set("a", "2"), set("d", "1"))
	resolved := func() (text string) {
		for _, e := range n.Resolve(refs) {
			text += fmt.Sprint(e.key(), "=", e.value(), " ")
		}
		return text
	}
	same(t, "entries", resolved(), "a=2 b=1 c=1 ")
	n.advance(day)
	same(t, "after an expiry", resolved(), "a=2 b=1 ")
}
