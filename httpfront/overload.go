package httpfront

import (
	"net/http"

	"weir/httpfront/internal/server"
	"weir/internal/timing"
	"weir/limiter"
	"weir/policy"
)

// overloaded returns the problem for a call or a take that spends nothing because the node is overloaded. Clients of all
// releases know that by the detail.
func overloaded() *server.Problem {
	return &server.Problem{Status: http.StatusServiceUnavailable, Detail: "too many connections"}
}

func turnAway(*server.Request) server.Answer { return overloaded().Answer() }

func turnProxyAway(r *server.Request) server.Answer { return askAnotherNode(r, overloaded()) }

// drop counts a take whose caller has left, and returns its problem. That caller has asked another node, or has failed
// open or closed.
func (f *Front) drop() *server.Problem {
	f.config.Queue.Dropped.Add(1)
	return overloaded()
}

// dropTakes leaves the takes of a list undecided. Other actions still apply, because clients do not repeat all of them.
func (f *Front) dropTakes(items []limiter.Item) {
	for i := range items {
		if item := &items[i]; isValidTake(item) {
			item.Err = f.drop()
		}
	}
}

func isValidTake(item *limiter.Item) bool {
	return item.Err == nil && isTake(item.Request.Action)
}

func isTake(action string) bool { return action == "" || action == policy.Take.String() }

// ping serves POST /v1/ping. It tells a client whose call is late for which part of its timeout it should keep waiting.
// One address can stand for several nodes, so the answer must hold whichever of them has that call.
func (f *Front) ping(r *server.Request) server.Answer {
	if _, p := f.namespaceOf(r); p != nil {
		return p.Answer()
	}
	heard, quick := f.config.Cluster.HearsAll()
	busy := f.config.Queue.Overloaded(timing.BusyFor)
	healthy := heard && quick
	patience := "0" // the call may be at a node that hangs
	switch {
	case busy && heard: // the call is in a queue
		patience = "1"
	case busy || healthy: // its connection may be dead, so leave time for another try
		patience = "0.75"
	}
	return f.announce(server.JSON([]byte(`{"patience":` + patience + "}\n")))
}
