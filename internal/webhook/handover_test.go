package webhook

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestHandOverMovesEventsUntilOneListIsDeclined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := newReceiver(t, always(hang)), newReceiver(t, always(200))
		for i := range 40 {
			from.Send(fmt.Sprint(i), make([]byte, handOverBytes/10))
			time.Sleep(time.Millisecond)
		}
		lists := 0
		moved := from.HandOver(func(list []Pending) bool {
			lists++
			return lists <= 3 && to.Adopt(list) == nil
		})
		if moved != 30 {
			t.Errorf("moved %d events, want 30", moved)
		}
		if waiting := from.after(time.Minute, "29"); len(waiting) != 0 {
			t.Errorf("an event was sent after its hand-over, at %v", waiting)
		}
		if inFlight := from.after(0, "0"); len(inFlight) != 1 {
			t.Errorf("an event in flight was tried at %v, want once", inFlight)
		}
		if queued := from.Stats().Queued; queued != 10 {
			t.Errorf("%d events are left, want 10", queued)
		}
		to.expect(t, Stats{Delivered: 30})

		var none *Sender
		got := fmt.Sprint(from.Adopt(nil), ", ", to.Adopt(make([]Pending, maxQueued+1)), ", ", none.Adopt(nil))
		if got != "this node stops, the queue is full, this node has no webhook" {
			t.Error(got)
		}
	})
}
