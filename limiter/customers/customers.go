// Package customers answers operators' questions about customers, and makes their changes. It covers overrides, usage, the
// reasons for refusals, the history of changes, previews and restores.
//
// Other programs may not rely on this package: any release may change it.
//
// It reads and writes the cluster's records and blocks itself, but reaches counters only through package engine. A decision calls
// nothing here except [Service.NoteRefusal], [Service.NoteShadowRefusal] and [Service.ValidateAPIKey].
package customers

import (
	"sync"
	"sync/atomic"

	"weir/internal/records"
	"weir/internal/records/blocks"
	"weir/internal/records/bounds"
	"weir/internal/records/history"
	"weir/limiter/customers/preview"
	"weir/limiter/engine"
)

// Service answers the operators of one node. It is safe for concurrent use. Package limiter forwards to some of its
// methods, and documents those for programs.
type Service struct {
	// History records who has changed an override, a block or a count, when and why. It names customers by [Service.SubjectHash].
	History *history.Log
	// Previewer works out whom a change of the policy or of overrides would lock out or free, before it is made.
	Previewer *preview.Previewer

	// ShowsAccounts lets operators see the accounts of refused and busy callers, instead of only their hashes. The node
	// keeps them in memory for ten minutes.
	ShowsAccounts atomic.Bool

	engine *engine.Engine // engine has the policy in force and the overrides, and reads the counts.
	// refusals has the requests that this node has refused in the last ten minutes, to show why a caller is limited.
	refusals *refusalLog
	shadows  *refusalLog // shadows has the refusals of limits in shadow mode, which must not displace real refusals.
	// blockedParams is the set of the params' values, such as org=acme, that an override blocks. Its keys are of type Subject, and
	// its values are nil. It lets BlockedParams list them without a pass over all overrides.
	blockedParams sync.Map
}

// New returns the service of an engine. It takes part in restores, so call New before the cluster opens.
func New(e *engine.Engine) *Service {
	sv := &Service{engine: e, refusals: newRefusalLog(), shadows: newRefusalLog()}
	sv.History = history.New(e.Cluster.Records(), e.Now, sv.writeHistory)
	sv.Previewer = preview.New(e, InertParts)
	e.Cluster.Records().Watch(records.Overrides, sv.noteParamBlocks)
	e.Cluster.Backups().SetLimiter(restorer{sv})
	return sv
}

// SetProxy describes the proxy inside which this node runs. p is nil for a node that runs by itself.
func (sv *Service) SetProxy(p *engine.Proxy) { sv.engine.Proxy.Store(p) }

// Bounds returns how close the sets that all nodes share, such as overrides and names, are to their bounds.
func (sv *Service) Bounds() []bounds.Use {
	set := sv.engine.Cluster.Records()
	count := func(b bounds.Bound, t records.Table) bounds.Use {
		return bounds.Use{Bound: b, Held: set.Size(t).Records, Most: set.Bound(t).Records}
	}
	bytes := func(b bounds.Bound, t records.Table) bounds.Use {
		return bounds.Use{Bound: b, Held: set.Size(t).Bytes, Most: set.Bound(t).Bytes}
	}
	customers, nameBytes := bounds.Customers, bounds.NameBytes
	if sv.engine.MostNameBytes() < records.MaxBytes {
		customers, nameBytes = customers.OfMemory(), nameBytes.OfMemory()
	}
	return []bounds.Use{
		count(bounds.Overrides, records.Overrides),
		bytes(bounds.OverrideBytes, records.Overrides),
		{Bound: customers, Held: sv.engine.Names.Len(), Most: sv.engine.CustomersNow()},
		count(bounds.Names, records.Names),
		{Bound: nameBytes, Held: set.Size(records.Names).Bytes, Most: sv.engine.MostNameBytes()},
		bytes(bounds.HistoryBytes, records.History),
		{Bound: bounds.Blocks, Held: len(sv.engine.Cluster.Blocks()), Most: blocks.MaxEntries},
	}
}
