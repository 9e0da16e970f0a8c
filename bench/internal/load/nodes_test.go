package load

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestWorkersFollowThePrimary(t *testing.T) {
	var primary, asked atomic.Value
	var targets []Target
	for _, name := range []string{"a", "b", "c"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			asked.Store(name)
			w.Header().Set("Weir-Hop", name+" "+primary.Load().(string))
			fmt.Fprint(w, `{"allowed":true,"degraded":false}`)
		}))
		defer server.Close()
		targets = append(targets, Target{Address: server.Listener.Addr().String()})
	}
	nodes := NewNodes(targets)
	var callers []Caller
	for worker := range targets {
		caller, err := nodes.Caller(worker, func(to Target) (Caller, error) { return Decide(Placeholder).Caller(to, 1) })
		if err != nil {
			t.Fatal(err)
		}
		defer caller.Close()
		callers = append(callers, caller)
	}
	for _, turn := range []struct{ primary, want string }{{"b", "abc"}, {"b", "bbb"}, {"", "bbc"}, {"", "abc"}, {"a", "aaa"}} {
		primary.Store(turn.primary)
		got := ""
		for _, caller := range callers {
			if err := caller.Call([]uint64{1}, make([]Verdict, 1), false); err != nil {
				t.Fatal(err)
			}
			got += asked.Load().(string)
		}
		if got != turn.want {
			t.Errorf("with the primary %q: got %s, want %s", turn.primary, got, turn.want)
		}
	}
}
