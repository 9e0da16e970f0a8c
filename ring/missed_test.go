package ring

import (
	"testing"
	"time"
)

// mute is a transport whose packets are lost. Probes then use TCP.
type mute struct{ Transport }

func (mute) WriteTo([]byte, string) (time.Time, error) { return time.Now(), nil }

func TestMissedNewsOfAnActiveMemberArrivesSoon(t *testing.T) {
	for range 5 { // the library's own repair comes at a random time
		virtually(t, func(t *testing.T, w *world) {
			config := w.config(1)
			config.Transport = mute{config.Transport}
			quiet, err := New(config)
			if err != nil {
				t.Fatal(err)
			}
			w.rings["n1"] = quiet
			other := w.start(2)
			quiet.SetState(Active)
			w.within(rejoinMost+2*settle, "n2 sees n1 active", func() bool {
				m, _ := other.View().Member("n1")
				return m.State == Active
			})
		})
	}
}
