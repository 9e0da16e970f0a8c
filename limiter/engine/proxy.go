package engine

import "weir/policy"

// A Proxy describes the requests of the weir proxy that has this node inside, and is its only client. They all have a
// path and an address, and none brings a limit or a billing day.
type Proxy struct {
	HashesKeys    bool // HashesKeys is true if all requests have params.key, and that is the hash of an API key.
	SendsPlans    bool // SendsPlans is true if requests can have flags.
	SendsAccounts bool // SendsAccounts is true if requests can have an account.
}

// HashesKeys reports whether params.key is always the hash of an API key. Only a node inside a proxy knows that.
func (e *Engine) HashesKeys() bool {
	p := e.Proxy.Load()
	return p != nil && p.HashesKeys
}

// MayHaveAccounts reports whether requests can have an account.
func (e *Engine) MayHaveAccounts() bool {
	p := e.Proxy.Load()
	return p == nil || p.SendsAccounts
}

// MayBringLimit reports whether requests can choose their limit in a bucket, by a plan or by themselves.
func (e *Engine) MayBringLimit(b *policy.Bucket) bool {
	p := e.Proxy.Load()
	if p == nil {
		return true
	}
	return p.SendsPlans && len(b.Flags) > 0
}
