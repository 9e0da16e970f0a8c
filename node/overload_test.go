package node

import (
	"testing"
	"time"
)

// watchedFront tells a waiting test when it is asked about its queue.
type watchedFront struct {
	noFront
	asked chan time.Duration
}

func (watchedFront) Serve(l Listeners) {
	l.HTTP.Close()
	l.Admin.Close()
}

func (f watchedFront) Overloaded(within time.Duration) bool {
	select {
	case f.asked <- within:
	default:
	}
	return false
}

func TestHeartbeatsAskTheFrontAboutItsQueue(t *testing.T) {
	t.Parallel()
	front := watchedFront{asked: make(chan time.Duration)}
	n, err := openAlone(t, Config{Front: func(*Node) Front { return front }})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Kill()
	n.checkTimer.stop() // it asks for the fault
	select {
	case within := <-front.asked:
		same(t, "how far back", within.String(), "5s")
	case <-time.After(time.Minute):
		t.Error("the cluster never asks")
	}
}
