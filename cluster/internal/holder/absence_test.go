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
		{[][]Member{as(Active), as(Leaving), as(Active)}, false},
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

func TestTimeBeforeTheStartDoesNotCount(t *testing.T) {
	const start = firstTime + 60_000*ms
	for _, c := range []struct {
		name      string
		roster    []uint32
		firstTick int64
		journals  bool
	}{
		{"a new node", nil, start + 10*ms, false},
		{"a pause before the first tick", nil, start + 250*ms, true},
		{"a node with a disk still awaits copies", []uint32{memberID(id("B"))}, start + 10*ms, true},
	} {
		peers := NewPeers(id("A"), 1, SilenceLimit, firstTime)
		if c.roster != nil {
			peers.Resume(firstTime, c.roster, 0)
		}
		peers.StoodStill(start - 200*ms) // an early request
		peers.Start(start)
		peers.SetPlacement(start, &Placement{Others: []Member{{id("B"), Active}}})
		expect(t, c.name+": stood still", peers.StoodStill(start), 0)
		peers.Tick(c.firstTick, new(Out))
		expect(t, c.name+": journals", peers.missesMembers(), c.journals)
	}
}
