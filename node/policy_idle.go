package node

// A namespace whose file is removed stays in force, because its application may still run. But if the same commit removes a shared
// bucket of that namespace, the node cannot load default.yaml. So such a namespace yields once its application has stopped calling.

import (
	"time"

	"weir/policy/file"
)

// noteCalls updates lastCalls. A namespace that is new to this node counts as called now. The caller must hold mu.
func (r *policyReloader) noteCalls() {
	now := r.node.config.Now()
	inForce := r.node.limiter.Engine().InForce()
	lastCalls := make(map[string]time.Time)
	for ns := range inForce.Namespaces() {
		last, isKnown := r.lastCalls[ns.Name]
		if inForce.ClearCalled(ns) || !isKnown {
			last = now
		}
		lastCalls[ns.Name] = last
	}
	r.lastCalls = lastCalls
}

// isIdle reports whether a namespace in force has had no call for [file.IdleAfter]. The caller must hold mu.
func (r *policyReloader) isIdle(namespace string) bool {
	return r.node.config.Now().Sub(r.lastCalls[namespace]) >= file.IdleAfter
}

// retryIfIdle makes the next reload parse the refused files again, if the removed namespace that blocks default.yaml has become
// idle.
func (r *policyReloader) retryIfIdle() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noteCalls()
	refusals, _ := r.invalid.(file.Refusals)
	if blocker := refusals.RemovedBlocker(); blocker != "" && r.isIdle(blocker) {
		r.refused = nil
		r.invalid = nil
	}
}
