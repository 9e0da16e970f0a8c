// Package limiter decides requests by the policy in force. It is weir without a protocol:
// fronts read requests, ask a [Limiter] and write its answers, and an API server that
// embeds a node asks it directly.
//
// Other programs may rely only on the names that tests/testdata/go-names.txt lists.
//
// There are four kinds of questions. [Limiter.Decide] is about requests of an API, whose limits the policy knows by route.
// [Limiter.Operate] is about an operation inside a handler, such as a login. [Limiter.Check] is about limits that the caller
// supplies. [Limiter.DecideDescriptors] is about a request that a gateway such as Envoy describes.
//
// Each of them plans a transaction, has the engine run it, renders its answer, and observes it for statistics and operators
// (observe.go). [Limiter.DecideTogether] shows these steps, and periods.go explains how a request finds its period.
//
// The methods for operators, such as [Limiter.SetOverrides] and [Limiter.Usage], only forward (customers.go).
package limiter

import (
	"cmp"
	"log/slog"
	"sync/atomic"
	"time"

	"weir/cluster"
	"weir/limiter/customers"
	"weir/limiter/engine"
	"weir/policy"
)

// Config configures a Limiter.
type Config struct {
	Policy *policy.Policy // Policy has the limits that apply until [Limiter.SetPolicy] replaces them.
	// Keys hashes the keys of counts with the cluster's secret. It must be equal on all nodes, or they would use different counts.
	Keys    policy.Keys
	Cluster *cluster.Cluster // Cluster is this node's part of the cluster, which stores the counts, overrides and blocks.
	Now     func() time.Time // Now is the wall clock, for periods, overrides and X-RateLimit-Reset. The default is time.Now.

	// Changed is called after a new policy, and after an edit of a calendar by any node. Its argument says what the change does to
	// counts. Changed may be nil, and must not change the policy.
	Changed func([]engine.PolicyEdit)

	Log *slog.Logger // Log gets changes to overrides, notices, and warnings about requests. By default, nothing is logged.

	// Notify is called when a count reaches a threshold, on the path of the request. It may be nil, and must not wait.
	Notify func(Event)
}

// Limiter decides requests. It is safe for concurrent use.
type Limiter struct {
	engine *engine.Engine // engine has the policy in force, and sends checks to the nodes that hold their counts.
	// customers serves the methods for operators, such as overrides and usage, and keeps the log of refusals.
	customers *customers.Service
	texts     catalogue // texts has the messages of refusals by locale, so that a visitor reads them in its own language.
	// notified is Config.Notify, which is called when a count reaches a threshold of its bucket. It may be nil.
	notified func(Event)
	// observer is called for each take with its caller and result, so that operators can see who is busy or refused. It is nil
	// until [Limiter.SetObserver] is called.
	observer atomic.Pointer[Observer]

	checkOutcomes engine.Outcomes // checkOutcomes counts the results of takes from the limits that callers supply.
	blocked       atomic.Uint64   // blocked counts the takes that an operator's block has refused.
	// rejections counts the takes that were invalid because they lacked a value for the key of a limit. No bucket counts such
	// takes, so these numbers show operators that an API server omits a field.
	rejections rejections
	// longPeriods becomes true for good when a caller supplies a period, or a fixed or rolling window, of a day or more. The policy
	// does not show such limits, so the node learns from this field that it must warn if it has no snapshot to keep them.
	longPeriods atomic.Bool
}

// New returns a limiter that decides by the policy. Call it before the cluster opens.
func New(config Config) (*Limiter, error) {
	texts, err := loadCatalogue()
	if err != nil {
		return nil, err
	}
	if config.Now == nil {
		config.Now = time.Now
	}
	e := engine.New(config.Policy, engine.Config{
		Keys:     config.Keys,
		Cluster:  config.Cluster,
		NewStore: config.Cluster.NewStore,
		Now:      config.Now,
		Log:      cmp.Or(config.Log, slog.New(slog.DiscardHandler)),
		Edited:   config.Changed,
	})
	return &Limiter{engine: e, customers: customers.New(e), texts: texts, notified: config.Notify}, nil
}

// Engine returns the engine, which has the policy in force with its statistics, and runs transactions.
func (l *Limiter) Engine() *engine.Engine { return l.engine }

// CustomerService returns the service that answers operators' questions about customers.
func (l *Limiter) CustomerService() *customers.Service { return l.customers }

// Policy returns the policy in force.
func (l *Limiter) Policy() *policy.Policy { return l.engine.Policy() }

// SetPolicy puts a policy in force for all later requests. Spent units stay spent, see [engine.Engine.SetPolicy].
func (l *Limiter) SetPolicy(p *policy.Policy) { l.engine.SetPolicy(p) }

// CheckOutcomes returns the statistics of the limits that callers supply.
func (l *Limiter) CheckOutcomes() *engine.Outcomes { return &l.checkOutcomes }

// ChecksLongPeriods reports whether a caller has ever supplied a period, or a fixed or rolling window, of a day or more.
func (l *Limiter) ChecksLongPeriods() bool { return l.longPeriods.Load() }

// Blocked returns how many requests were refused because their caller is blocked.
func (l *Limiter) Blocked() uint64 { return l.blocked.Load() }
