package load

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"
)

// Nodes deals workers to the nodes of a cluster. Like weir's clients, all of them ask a node that says that it is the
// primary, until it fails or stops saying so. Unlike the clients, they stay there if calls pile up.
type Nodes struct {
	Targets []Target // each of their connections reports its answers

	primary atomic.Int64 // 1 + its index, or 0
}

// NewNodes returns the nodes at the targets.
func NewNodes(targets []Target) *Nodes {
	n := &Nodes{Targets: slices.Clone(targets)}
	for i := range n.Targets {
		n.Targets[i].noteHop = func(hop []byte) { n.note(i, hop) }
	}
	return n
}

// note reads a node's Weir-Hop, in which the primary names itself twice.
func (n *Nodes) note(index int, hop []byte) {
	self, owner, _ := bytes.Cut(hop, []byte(" "))
	if len(self) > 0 && bytes.Equal(self, owner) {
		n.primary.Store(int64(1 + index))
	} else {
		n.primary.CompareAndSwap(int64(1+index), 0)
	}
}

// Choose returns the index of the target for a worker's next call.
func (n *Nodes) Choose(worker int) int {
	if primary := n.primary.Load(); primary > 0 {
		return int(primary - 1)
	}
	return worker % len(n.Targets)
}

// Caller returns a worker's caller. Its first call goes to the worker's own target, so that a wrong address shows.
// open must not connect yet.
func (n *Nodes) Caller(worker int, open func(Target) (Caller, error)) (Caller, error) {
	f := &follower{nodes: n, worker: worker}
	for _, target := range n.Targets {
		caller, err := open(target)
		if err != nil {
			return nil, err
		}
		f.callers = append(f.callers, caller)
	}
	return f, nil
}

// follower is a [Caller] that follows the primary.
type follower struct {
	nodes   *Nodes
	worker  int
	callers []Caller // by target
	latest  Caller
}

func (f *follower) Call(keys []uint64, verdicts []Verdict, inspect bool) error {
	index := f.nodes.Choose(f.worker)
	if f.latest == nil {
		index = f.worker % len(f.callers)
	}
	f.latest = f.callers[index]
	return f.latest.Call(keys, verdicts, inspect)
}

func (f *follower) Finish() error {
	if latest, ok := f.latest.(finisher); ok {
		return latest.Finish()
	}
	return nil
}

func (f *follower) Close() (err error) {
	for _, caller := range f.callers {
		err = errors.Join(err, caller.Close())
	}
	return err
}
