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
	Keys     policy.Keys      // Keys hashes the keys of counts with the cluster's secret, so that all nodes find the same counts.
	Cluster  *cluster.Cluster // Cluster gives access to the other members, the replicated records and the blocks.
	NewStore func() txn.Store // NewStore returns a store through which transactions reach the cluster.
	Now      func() time.Time // Now is the wall clock.
	Log      *slog.Logger

	// Edited is called after a new policy, and after an edit of a calendar by any node. It must not change the policy.
	Edited func([]PolicyEdit)
}

// Engine has the policy in force on one node, and runs its transactions. It is safe for concurrent use.
type Engine struct {
	Config

	// Overrides has operators' settings for single customers, and Names has the names, both indexed for decisions. They follow the
	// cluster's records, and other packages only read them.
	Overrides override.Index
	Names     names.Index

	Reloads Reloads // Reloads counts the applied and the refused policies, for the metrics and the status.

	// waiting has the names without a record, because there was no capacity or the record was removed. The node reads their counts
	// later, and records the names that are in use.
	waiting waitingNames
	churns  churns // churns has the names that have changed lately, so that frequent writes can be postponed.
	// sweeps says when this node next looks for unused names, which it removes to free capacity for new customers.
	sweeps sweeps
	// disturbances says when a count of 0 could last be false, as while a member is away. Soon after that, the node must not remove
	// a name just because its count reads 0.
	disturbances disturbances
	// drops has the counts that this node has dropped to free memory, until it has looked up their names and recorded the gaps.
	drops drops
	// gaps maps the key of each gap's record to the gap, so that lists of usage can say that they are incomplete.
	gaps sync.Map
	// noted has the keys of the gaps whose records this node has queued, but not yet seen, so that it queues each only once.
	noted sync.Map

	// losses follows the counts that are lost, or whose nodes have not returned, to record gaps if they are still missing when
	// their periods end. Only TidyNames uses it, so it has no lock.
	losses lossWatch

	// unlisted maps a newly reported bucket's name to the time.Time until which it may have running counts without names. Until
	// then, previews of changes must not assume that the names show all its customers.
	unlisted sync.Map
	// lateReports has the buckets to which report was added while they had counts, so that lists of usage can warn that they may
	// lack customers. It maps the key of each record about that to the time.Time at which it expires.
	lateReports sync.Map

	// replacements maps the key of each record about a replaced quota to its replacement. Such an edit makes a running quota
	// start again from 0, so nodes report a fault until it is changed back or dismissed.
	replacements sync.Map
	// lostRecords has the reports of nodes that have started without their overrides and names, which are a fault unless a peer
	// still has those.
	lostRecords lostRecords
	// gapRecords measures the gaps and similar records, which share the table of names, so that the capacity for names can be
	// computed without them.
	gapRecords gapRecords
	// misdirected has the mistakes of the recent calls that have reached no namespace, which the node shows as a fault.
	misdirected misdirected

	executors sync.Pool // executors has idle values of *txn.Executor, which run transactions and are reused with their buffers.
	// store serves only calls of Lacks, which spare the peeks at counts that are known not to exist. Each executor has a store of
	// its own.
	store   txn.Store
	inForce atomic.Pointer[InForce] // inForce is the policy in force, for the default namespace. It is never nil.

	// Proxy says what the requests of the surrounding weir proxy can bring, so that answers to operators need not allow for other
	// requests. It is nil unless the node runs inside weir proxy.
	Proxy atomic.Pointer[Proxy]

	changing sync.Mutex   // changing protects the fields below, and is held for each store to inForce.
	edits    []PolicyEdit // edits has the latest edits of the policy, for operators to see: at most maxEdits, and the oldest first.

	// compared is when the calendars of quotas were last learned from or compared with other nodes, by the wall clock. The next
	// comparison prolongs the counts of extended periods whose former end has passed since. It is zero until LearnCalendars ends.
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
