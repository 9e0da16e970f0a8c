// Package engine has what both decisions and customer support need: the policy in force, and access to the counts.
//
// Other programs may not rely on this package: any release may change it.
//
// [Engine.InForce] returns the policy. A request keeps that policy to its end, whatever is loaded meanwhile. Nodes agree on edits
// of its calendars (calendars.go), and on the running period of each customer (proposals.go).
//
// Counts are stored under hashes. So a reported bucket also keeps a name for each customer and period: a replicated record that
// has the readable key and the period's end. names.go keeps the names within their bound. If a list of usage lacks a customer or
// some units, its period has a gap (names_gaps.go).
//
// [Engine.Run] takes transactions to the holders of their buckets. [Read] reads many counters for an operator.
//
// The package knows nothing of the requests of an API, of texts for its clients, or of the history of customers.
package engine

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weir/cluster"
	"weir/cluster/txn"
	"weir/internal/records"
	"weir/internal/records/names"
	"weir/internal/records/override"
	"weir/policy"
)

// Config is the fixed part of an [Engine]. Only Edited may be nil.
type Config struct {
	Keys     policy.Keys
	Cluster  *cluster.Cluster
	NewStore func() txn.Store // NewStore returns a store through which transactions reach the cluster.
	Now      func() time.Time // Now is the wall clock.
	Log      *slog.Logger

	// Edited is called after a new policy, and after an edit of a calendar by any node. It must not change the policy.
	Edited func([]PolicyEdit)
}

// Engine has the policy in force on one node, and runs its transactions. It is safe for concurrent use.
type Engine struct {
	Config

	// Overrides and Names follow the cluster's records. Other packages only read them.
	Overrides override.Index
	Names     names.Index

	Reloads Reloads

	waiting      waitingNames // waiting has the names without a record, whose counts this node has yet to look at.
	churns       churns       // churns has the names that have changed lately, so that frequent writes can be postponed.
	sweeps       sweeps       // sweeps says when this node next looks for unused names.
	disturbances disturbances // disturbances says when a count of 0 could last be false.
	drops        drops        // drops has the counts that this node has dropped, until it has looked up their names.
	gaps         sync.Map     // gaps maps the key of each gap's record to the gap.
	noted        sync.Map     // noted has the keys of the gaps whose records this node has queued, but not yet seen.

	losses lossWatch // losses follows the lost counts. Only TidyNames uses it, so it has no lock.

	// unlisted maps a newly reported bucket's name to the time.Time until which it may have running counts without names.
	unlisted sync.Map
	// lateReports maps the key of each record about a late report to the time.Time at which it expires. See [Engine.IsReportedLate].
	lateReports sync.Map

	replacements sync.Map // replacements maps the key of each record about a replaced quota to its replacement.
	lostRecords  lostRecords
	gapRecords   gapRecords
	misdirected  misdirected

	executors sync.Pool               // executors has idle values of *txn.Executor.
	store     txn.Store               // store serves only calls of Lacks. Each executor has a store of its own.
	inForce   atomic.Pointer[InForce] // inForce is the policy in force, for the default namespace. It is never nil.

	Proxy atomic.Pointer[Proxy] // Proxy is nil unless the node runs inside weir proxy.

	changing sync.Mutex   // changing protects the fields below, and is held for each store to inForce.
	edits    []PolicyEdit // edits has the latest edits of the policy, at most maxEdits and the oldest first.

	// compared is when the calendars were last learned or compared, by the wall clock. It is zero until LearnCalendars ends.
	compared time.Time
}

// New returns an engine with a policy in force. It answers the queries of other nodes, so call New before the cluster opens.
func New(p *policy.Policy, config Config) *Engine {
	e := &Engine{Config: config, store: config.NewStore()}
	e.executors.New = func() any { return txn.NewExecutor(e.NewStore()) }
	e.inForce.Store(newInForce(p, nil))
	e.waiting.note = e.Cluster.RecordSync().Note
	e.waiting.gaps = make(map[string]*sharedGap)
	e.losses = newLossWatch(p, e.Now())
	e.Names.SetMemory(e.Cluster.Records().Memory().Own())
	e.watchNames()
	e.watchDrops()
	e.watchOverrides()
	e.noteNewlyReported()
	e.Cluster.Room().SetOnFull(p.OnFull)
	calendarsQuery.Handle(e.Cluster, e.answerCalendars)
	digestQuery.Handle(e.Cluster, e.answerDigest)
	proposeQuery.Handle(e.Cluster, e.answerProposals)
	admitQuery.Handle(e.Cluster, e.answerAdmit)
	droppedQuery.Handle(e.Cluster, e.answerDropped)
	trialsQuery.Handle(e.Cluster, e.answerTrials)
	settleQuery.Handle(e.Cluster, e.answerSettle)
	return e
}

// Maintain does the engine's periodic work until the context ends, with a pause before each round. Calendars and names
// have a goroutine each, because a search of the names can take seconds.
func (e *Engine) Maintain(ctx context.Context, pause time.Duration) {
	var workers sync.WaitGroup
	for _, work := range []func(context.Context){e.CompareCalendars, e.TidyNames} {
		workers.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case <-time.After(pause):
					work(ctx)
				}
			}
		})
	}
	workers.Wait()
}

// Arrival returns what a policy needs to plan a request. The method and the target are empty unless a proxy asks.
func (e *Engine) Arrival(method, target string) policy.Arrival {
	return policy.Arrival{Method: method, Target: target, Now: e.Now, Overrides: &e.Overrides, Names: &e.Names}
}

func (e *Engine) watchOverrides() {
	e.Cluster.Records().Watch(records.Overrides, func(batch []records.Record) {
		for _, r := range batch {
			if r.Removed {
				e.Overrides.Delete(r.Key)
			} else if err := e.Overrides.Set(r.Key, r.Value); err != nil {
				e.Log.Warn("ignoring an override that this release cannot read", "error", err.Error(),
					"hint", "upgrade this node, or set the override again through it")
			}
		}
	})
}
