package activity

import (
	"fmt"
	"testing"
)

// refuse lets a bucket refuse some requests.
func (n *node) refuse(times uint64) { n.refused["x"] += times }

// restarted returns a node with the same name and clock, and without a history.
func (n *node) restarted() *node {
	again := newNode(n.t, n.config.Name)
	again.now = n.now
	again.Tracker = New(again.config)
	return again
}

func TestARestartedNodeGetsTheEarlierHistoryBack(t *testing.T) {
	a, b, gone := newNode(t, "a"), newNode(t, "b"), newNode(t, "gone")
	for n, times := range map[*node]uint64{a: 100, b: 20, gone: 3} {
		n.pass(Steps)
		n.decide(0, 1, 0)
		n.refuse(times)
		n.pass(2)
	}
	b.fetch(a)
	b.fetch(gone)
	a = a.restarted()
	for range 2 {
		a.fetch(b)
		same(t, "top", a.Top(), &Top{Seconds: 600, Callers: []Caller{}, Buckets: []Bucket{{"x", 123}}})
	}
	b = b.restarted()
	b.fetch(a)
	same(t, "after a further restart", b.Top().Buckets, []Bucket{{"x", 123}})
}

func TestALongHistoryComesBackInParts(t *testing.T) {
	a, b := newNode(t, "a"), newNode(t, "b")
	for range Steps {
		for i := range perStep {
			a.ObserveParams(fmt.Sprintf("org=%0200d", i))
		}
		a.decide(0, 1, 0)
		a.refuse(1)
		a.pass(1)
		b.pass(1)
		b.fetch(a)
	}
	a = a.restarted()
	a.fetch(b)
	if top := a.Top(); top.Buckets[0].Refused == Steps {
		t.Fatal("one reply has it all")
	}
	for range Steps {
		a.fetch(b)
	}
	same(t, "top", a.Top().Buckets, []Bucket{{"x", Steps}})
}
