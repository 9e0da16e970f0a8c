package limiter

import (
	"slices"

	"weir/policy"
)

// FirstOwner returns the name of the node that owns the first bucket of a decided request, or "".
func (l *Limiter) FirstOwner(i *Item) string { return l.ownerAt(i, 0) }

// SharedOwner returns the name of the node that owns the first bucket of a decided request that is counted by
// params alone, such as an organisation's quota. It returns "" if there is none.
func (l *Limiter) SharedOwner(i *Item) string {
	return l.ownerAt(i, slices.IndexFunc(i.plan.Buckets, isKeyedByParams))
}

func isKeyedByParams(b *policy.Bucket) bool {
	return len(b.Key) > 0 && len(b.Key) == len(b.KeyParams)
}

func (l *Limiter) ownerAt(i *Item, at int) string {
	if i.Err != nil || at < 0 || at >= len(i.txn.Checks) {
		return ""
	}
	view := l.engine.Cluster.View()
	owner, ok := view.Owner(i.txn.Checks[at].Partition)
	if !ok {
		return ""
	}
	return view.Members()[owner].Name
}
