// Package engine has what decisions and customer support both need: the policy in force, and the way to the counters.
//
// Other programs may not rely on this package: any release may change it.
//
// [Engine.InForce] returns the policy. A request keeps that one to its end, whatever is loaded meanwhile. Nodes
// agree on edits of its calendars (calendars.go), and on the running period of each customer (proposals.go). names.go
// keeps the names of reported customers within their bound.
//
// [Engine.Run] takes transactions to the holders of their buckets. [Read] reads many counters for an operator.
//
// The package knows neither the requests of an API, nor texts for its clients, nor who has changed a customer.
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
	NewStore func() txn.Store // through which transactions reach the cluster
	Now      func() time.Time // the wall clock
	Log      *slog.Logger

	// Edited is called after a new policy, and after an edit of a calendar by any node. It must not change the policy.
	Edited func([]PolicyEdit)
}

// Engine is the engine of one node. It is safe for concurrent use.
type Engine struct {
	Config

	// The indexes follow the cluster's records. Other packages only read them.
	Overrides override.Index
	Names     names.Index

	Reloads Reloads

	waiting waitingNames
	sweeps  sweeps
	doubts  doubts
	drops   drops
	gaps    sync.Map // of gap, by the key of its record
	noted   sync.Map // the keys of the gaps whose records are on their way

	losses      lossWatch // only for TidyNames
	unlisted    sync.Map  // of time.Time, by bucket; see UnlistedUntil
	lateReports sync.Map  // of time.Time, by the key of the record; see IsReportedLate

	executors sync.Pool // of *txn.Executor
	store     txn.Store // only for Lacks; each executor has its own
	inForce   atomic.Pointer[InForce]

	Proxy atomic.Pointer[Proxy] // nil unless the node is inside one

	changing sync.Mutex   // guards stores to inForce, and the fields below
	edits    []PolicyEdit // the oldest first
	compared time.Time    // when the calendars were last learned or compared; zero before
}

// New returns an engine with a policy in force. It answers the queries of other nodes, so call New before the cluster opens.
func New(p *policy.Policy, config Config) *Engine {
	e := &Engine{Config: config, store: config.NewStore()}
	e.executors.New = func() any { return txn.NewExecutor(e.NewStore()) }
	e.inForce.Store(newInForce(p, nil))
	e.losses = newLossWatch(p, e.Now())
	e.Names.SetMemory(e.Cluster.Records().Memory().Own())
	e.watchNames()
	e.watchDrops()
	e.watchOverrides()
	for _, b := range p.NewlyReported() {
		e.noteReported(b, e.Now())
	}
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
