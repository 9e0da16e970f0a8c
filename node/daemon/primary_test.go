package daemon_test

import (
	"context"
	"reflect"
	"testing"
	"time"

	"weir/envoyfront"
	"weir/httpfront"
	"weir/node"
	"weir/policy"
)

// readsAhead looks into the queue of a front, because the effect shows only in a flood, and depends on the machine.
func readsAhead(front any) bool {
	queue := reflect.ValueOf(front).Elem().FieldByName("config").FieldByName("Queue")
	return !queue.Elem().FieldByName("poll").IsNil()
}

// embeddedFront is the front of a program that embeds a node.
type embeddedFront struct{ *httpfront.Front }

func (f embeddedFront) Serve(l node.Listeners)            { f.Front.Serve(l.HTTP, l.Admin) }
func (embeddedFront) ValidatePolicy(*policy.Policy) error { return nil }
func (embeddedFront) SetTokens([]byte) error              { return nil }
func (embeddedFront) Overloaded(time.Duration) bool       { return false }

func TestFrontsOfAnEmbeddedNodeReadAheadWithAPrimary(t *testing.T) {
	for primary, want := range map[string]bool{"a": true, "": false} {
		var web *httpfront.Front
		n, err := node.Open(t.Context(), node.Config{Name: "a", Primary: primary, Front: func(n *node.Node) node.Front {
			web = httpfront.New(httpfront.Config{Limiter: n.Limiter(), Cluster: n.Cluster(), Self: n.Self})
			return embeddedFront{web}
		}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Kill() })
		envoy := envoyfront.New(envoyfront.Config{Limiter: n.Limiter()})
		t.Cleanup(func() { envoy.Close(context.Background()) })
		for _, front := range []any{web, envoy} {
			if got := readsAhead(front); got != want {
				t.Errorf("primary %q: %T reads ahead: %t, want %t", primary, front, got, want)
			}
		}
	}
}
