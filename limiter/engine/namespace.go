package engine

import (
	"errors"
	"fmt"
	"slices"

	"weir/policy"
	"weir/ring"
)

// Namespace is [policy.Policy.In] for a call that another node could answer instead. While a living member has another policy,
// this node may only lack a file. So the error for an unknown namespace then wraps [policy.ErrUnavailable], too.
func (e *Engine) Namespace(name string) (*policy.Namespace, error) {
	ns, err := e.Policy().In(name)
	if err == nil || errors.Is(err, policy.ErrUnavailable) {
		return ns, err
	}
	if len(e.LivingDissenters()) > 0 {
		return nil, fmt.Errorf("%w %s, and other nodes have another policy; see weir status", policy.ErrUnavailable, name)
	}
	return nil, err
}

// LivingDissenters returns the members that have another policy than this node, and have not failed.
func (e *Engine) LivingDissenters() []ring.Member {
	return slices.DeleteFunc(e.dissenters(), func(m ring.Member) bool { return m.State == ring.Failed })
}
