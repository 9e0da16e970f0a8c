package flood

import (
	"fmt"
	"slices"
	"syscall"
	"time"
)

// Row is what happens while the bystander sends its requests.
type Row struct {
	Name   string
	Rate   int // of the bystander, in requests a second
	Flood  Flood
	Loss   int // packets in a thousand
	Stalls Stalls
	End    syscall.Signal // puts the last node out of service, after a third of the time
}

// Flood is the load of other customers. Each connection sends its next call when it has an answer.
type Flood struct {
	Connections int
	List        int  // requests in a call
	New         bool // each request is the first of its organisation
}

// Stalls are regular stops of the first nodes.
type Stalls struct {
	Nodes      int
	For, Every time.Duration
	Stagger    time.Duration // from the stop of one node to that of the next
}

// Rows returns all rows.
func Rows() []Row {
	const (
		ms   = time.Millisecond
		rate = 1000
	)
	rows := []Row{{Name: "calm", Rate: rate}}
	for _, isNew := range []bool{false, true} {
		for _, f := range []Flood{
			{600, 1, isNew}, {2000, 1, isNew}, {6000, 1, isNew},
			{60, 100, isNew}, {600, 100, isNew}, {3000, 100, isNew},
		} {
			rows = append(rows, Row{Name: f.name(), Rate: rate, Flood: f})
		}
	}
	heavy := Flood{Connections: 2000, List: 1}
	return append(rows,
		Row{Name: "loss-0.1", Rate: rate, Loss: 1},
		Row{Name: "loss-1", Rate: rate, Loss: 10},
		Row{Name: "loss-1-quiet", Rate: 20, Loss: 10},
		Row{Name: "loss-5", Rate: rate, Loss: 50},
		Row{Name: "stall-75", Rate: rate, Stalls: Stalls{Nodes: 3, For: 75 * ms, Every: 100 * ms}},
		Row{Name: "stall-75-staggered", Rate: rate, Stalls: Stalls{Nodes: 3, For: 75 * ms, Every: 100 * ms, Stagger: 33 * ms}},
		Row{Name: "stall-400", Rate: rate, Stalls: Stalls{Nodes: 1, For: 400 * ms, Every: 2 * time.Second}},
		Row{Name: "kill", Rate: rate, End: syscall.SIGKILL},
		Row{Name: "kill-flood", Rate: rate, End: syscall.SIGKILL, Flood: heavy},
		Row{Name: "hang", Rate: rate, End: syscall.SIGSTOP},
		Row{Name: "hang-flood", Rate: rate, End: syscall.SIGSTOP, Flood: heavy},
	)
}

// NeedsCluster reports whether the row has no meaning for a single server.
func (r Row) NeedsCluster() bool { return r.End != 0 || r.Stalls.Stagger != 0 }

// TriesPrimary reports whether nodes with a primary play the row, too. They play the hardest of each kind, to save time.
func (r Row) TriesPrimary() bool {
	hardest := []string{"single-6000", "single-6000-new", "lists-3000", "lists-3000-new", "loss-5", "stall-400"}
	return r.NeedsCluster() || slices.Contains(hardest, r.Name)
}

func (r Row) flooded() bool { return r.Flood.Connections > 0 }

func (f Flood) name() string {
	name := fmt.Sprint("single-", f.Connections)
	if f.List > 1 {
		name = fmt.Sprint("lists-", f.Connections)
	}
	if f.New {
		name += "-new"
	}
	return name
}
