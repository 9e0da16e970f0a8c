package ring

import (
	"strings"
	"testing"
	"time"

	"weir/tests/kit/effort"
)

// docs/failures.md says when the other members agree on a death.
func TestDeathIsSeenInTime(t *testing.T) {
	for round := range 20 {
		virtually(t, func(t *testing.T, w *world) {
			a, b := w.start(1), w.start(2)
			w.start(3)
			w.within(time.Second, "all see all", agree("n1:active n2:active n3:active", a, b))
			time.Sleep(time.Duration(round) * 13 * time.Millisecond) // at any moment between two probes
			w.crash(3)
			took := w.within(4*time.Second, "the death is seen", agree("n1:active n2:active n3:failed", a, b))
			if took < 1300*time.Millisecond || took > 2500*time.Millisecond {
				t.Errorf("the others see a death after %s, want 1.3 to 2.5 s", took)
			}
		})
	}
}

func TestLoneMemberSeesTheSplitInTime(t *testing.T) {
	for round := range 20 {
		virtually(t, func(t *testing.T, w *world) {
			a, b, c, d := w.start(1), w.start(2), w.start(3), w.start(4)
			w.within(10*time.Second, "all see all", agree("n1:active n2:active n3:active n4:active", a, b, c, d))
			time.Sleep(time.Duration(round) * 43 * time.Millisecond) // at any moment of a round of probes
			w.net.Isolate(host(1))
			w.within(5*time.Second, "it is alone", agree("n1:active n2:failed n3:failed n4:failed", a))
		})
	}
}

func TestRefutedDeathIsInNoView(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, b := w.start(1), w.start(2)
		w.start(3)
		time.Sleep(time.Second)
		a.members.gone("n2", time.Now())
		time.Sleep(249 * time.Millisecond)
		if got := states(a); got != "n1:active n2:active n3:active" {
			t.Errorf("before the member could refute its death: %s", got)
		}
		a.members.alive(b.Self())
		time.Sleep(2 * time.Millisecond)
		if got := states(a); got != "n1:active n2:active n3:active" {
			t.Errorf("afterwards: %s", got)
		}
	})
}

// The member that was cut off returns with reports of deaths. Gossip is random, so a refutation may be late.
func TestShortCutSeldomFailsHealthyMembers(t *testing.T) {
	effort.Repetition(t)
	const rounds = 20
	wrong := 0
	for round := range rounds {
		virtually(t, func(t *testing.T, w *world) {
			w.start(1)
			healthy := []*Ring{w.start(2), w.start(3), w.start(4), w.start(5)}
			time.Sleep(time.Second)
			w.net.Isolate(host(1))
			time.Sleep(time.Second + time.Duration(round)*25*time.Millisecond)
			w.net.Reconnect(host(1))
			for range 40 {
				time.Sleep(settle / 2)
				for _, r := range healthy {
					if !strings.HasSuffix(states(r), "n2:active n3:active n4:active n5:active") {
						wrong++
						return
					}
				}
			}
		})
	}
	if wrong > 1 {
		t.Errorf("healthy members were listed as failed in %d of %d rounds", wrong, rounds)
	}
}
