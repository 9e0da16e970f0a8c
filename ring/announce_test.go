package ring

import (
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"
)

// A member changes twice in a row, and the second time together with the others.
func TestChangesOfSeveralMembersAtOnceAllSpread(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		var rings []*Ring
		for node := 1; node <= 3; node++ {
			rings = append(rings, w.start(node))
			time.Sleep(gossipInterval / 3) // so that they gossip in turn
		}
		for round := range 30 {
			time.Sleep(time.Second + 7*time.Millisecond)
			var changes sync.WaitGroup
			changes.Go(func() { rings[round%3].SetPolicy("first") })
			time.Sleep(2 * gossipInterval)
			policy := fmt.Sprint(1000 + round)
			for _, r := range rings {
				changes.Go(func() { r.SetPolicy(policy) })
			}
			changes.Wait()
			time.Sleep(2 * settle)
			for _, r := range rings {
				for _, m := range r.View().Members() {
					if m.Policy != policy {
						t.Fatalf("round %d: %s has not heard of the change of %s", round, r.Self().Name, m.Name)
					}
				}
			}
		}
	})
}

// overtaken lets something happen after the library has read the metadata, and before it numbers its message.
type overtaken struct {
	stranger
	ring      *Ring
	meanwhile chan func()
}

func (o overtaken) NodeMeta(limit int) []byte {
	metadata := delegate{o.ring}.NodeMeta(limit)
	select {
	case f := <-o.meanwhile:
		f()
	default:
	}
	return metadata
}

func TestOlderChangeDoesNotOverruleAConcurrentOne(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		r := &Ring{config: w.config(1), members: newMemberTable()}
		r.config.Log = slog.New(slog.DiscardHandler)
		err := r.setSelf(r.config.Self)
		if err != nil {
			t.Fatal(err)
		}
		d := overtaken{ring: r, meanwhile: make(chan func(), 1)}
		if r.gossip, err = startGossip(r.config, net.ParseIP(host(1)), 7946, r.config.Transport, d); err != nil {
			t.Fatal(err)
		}
		defer r.gossip.Shutdown()

		d.meanwhile <- func() { r.SetPolicy("newer") }
		r.SetState(Active)
		if got, want := string(r.gossip.LocalNode().Meta), string(*r.metadata.Load()); got != want {
			t.Errorf("gossip carries %q, want %q", got, want)
		}
	})
}
