package holder

import (
	"fmt"
	"testing"

	"weir/rpc"
)

func TestOnlyAMemberThatEndsTakesCountsWithIt(t *testing.T) {
	as := func(state State) []Member { return []Member{{id("B"), state}} }
	restarted := []Member{{rpc.Node{Name: "B", Boot: 2}, Active}}
	for _, c := range []struct {
		views  [][]Member
		broken bool
	}{
		{[][]Member{as(Active), as(Failed)}, true},
		{[][]Member{as(Active), nil}, true},
		{[][]Member{as(Active), restarted}, true},
		{[][]Member{as(Active), as(Leaving)}, false},
		{[][]Member{as(Active), as(Leaving), as(Active)}, false}, // it was sidelined
		{[][]Member{as(Active), as(Leaving), nil}, true},
		{[][]Member{as(Leaving), as(Failed)}, true},
		{[][]Member{as(Leaving), restarted}, true},
		{[][]Member{as(Joining), as(Failed), nil}, false},
		{[][]Member{as(Joining), restarted}, false},
	} {
		peers := NewPeers(id("A"), 1, SilenceLimit, firstTime)
		for _, others := range c.views {
			peers.SetPlacement(firstTime, &Placement{Others: others})
		}
		expect(t, fmt.Sprint("broken after ", c.views), peers.HasBroken(), c.broken)
	}
}
