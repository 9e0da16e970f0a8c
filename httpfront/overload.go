package httpfront

import (
	"net/http"

	"weir/httpfront/internal/server"
	"weir/internal/timing"
	"weir/limiter"
	"weir/policy"
)

// overloaded returns the problem for a call or a take that has spent nothing because the node is overloaded. Clients of all
// releases recognize that case by the detail, so its text must not change.
func overloaded() *server.Problem {
	return &server.Problem{Status: http.StatusServiceUnavailable, Detail: "too many connections"}
}

func turnAway(*server.Request) server.Answer { return overloaded().Answer() }

func turnProxyAway(r *server.Request) server.Answer { return askAnotherNode(r, overloaded()) }

// drop counts a take whose client has stopped waiting, and returns its problem. That client has asked another node, or has failed
// open or closed, so the take must not spend anything.
func (f *Front) drop() *server.Problem {
	f.config.Queue.Dropped.Add(1)
	return overloaded()
}

// mustDrop reports whether a request stays undecided if its client has stopped waiting. A take would spend in vain. The renewal of a
// lease may have been overtaken by its release, and would then occupy a slot again. Other requests still apply, because clients do
// not repeat all of them.
func mustDrop(takes, renews bool, hold string) bool { return takes || renews && policy.IsLease(hold) }

// dropAbandoned applies [mustDrop] to a list whose client has stopped waiting.
func (f *Front) dropAbandoned(items []limiter.Item) {
	for i := range items {
		item := &items[i]
		if r := item.Request; item.Err == nil && mustDrop(isTake(r.Action), r.Action == "renew", r.Hold) {
			item.Err = f.drop()
		}
	}
}

func isValidTake(item *limiter.Item) bool {
	return item.Err == nil && isTake(item.Request.Action)
}

func isTake(action string) bool { return action == "" || action == policy.Take.String() }

// ping serves POST /v1/ping, which a client sends when one of its calls is late. The answer is the fraction of its timeout for
// which the client should keep waiting. One address can stand for several nodes, so the answer must be right for whichever node
// has the late call.
func (f *Front) ping(r *server.Request) server.Answer {
	if _, p := f.namespaceOf(r); p != nil {
		return p.Answer()
	}
	heard, quick := f.config.Cluster.HearsAll()
	busy := f.config.Queue.Overloaded(timing.BusyFor)
	healthy := heard && quick
	patience := "0" // The call may be at a node that hangs.
	switch {
	case busy && heard: // The call is probably in a queue.
		patience = "1"
	case busy || healthy: // The call's connection may be dead, so leave time for another try.
		patience = "0.75"
	}
	return f.announce(server.JSON([]byte(`{"patience":` + patience + "}\n")))
}
