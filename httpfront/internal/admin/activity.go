package admin

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/httpfront/activity"
	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/internal/query"
	"weir/limiter/engine"
)

// activityQuery asks a node for its history of decisions. [activity.Tracker] encodes and decodes the texts.
var activityQuery = query.New("activity", query.Text, query.Text)

func (a *Admin) answerActivity(_ context.Context, request string) (string, error) {
	a.Activity.Update()
	return a.Activity.Reply(request, a.replication())
}

// WatchActivity updates this node's history of decisions, and fetches that of the other nodes, soon after each step begins. It
// returns when the context is done.
func (a *Admin) WatchActivity(ctx context.Context) {
	var learning sync.WaitGroup
	defer learning.Wait()
	learning.Go(func() { a.learnPolicyAge(ctx) })
	for {
		now := a.Now()
		select {
		case <-ctx.Done():
			return
		case <-time.After(now.Truncate(activity.Step).Add(activity.Step).Sub(now)):
			a.fetchActivity(ctx)
			a.warnOfBrokenBuckets()
		}
	}
}

// fetchActivity updates the history of all nodes. It returns the names of the other nodes that have answered, and the names of
// those that have not.
func (a *Admin) fetchActivity(ctx context.Context) (answered, missing []string) {
	a.Activity.Update()
	replies, missing := activityQuery.AskAll(ctx, a.Cluster, a.Activity.Request())
	for _, name := range slices.Sorted(maps.Keys(replies)) {
		if err := a.Activity.Merge(name, replies[name]); err != nil {
			a.Log.Warn("the status page lacks the history of a node; run the same version on all nodes", "node", name, "error", err)
			missing = append(missing, name)
		} else {
			answered = append(answered, name)
		}
	}
	slices.Sort(missing)
	return answered, missing
}

// refusals returns the number of refusals by each bucket that has any.
func (a *Admin) refusals() map[string]uint64 {
	all := make(map[string]uint64)
	a.Engine.InForce().EachOutcome(func(name string, _ bool, o *engine.Outcomes) {
		if refused := o.Refused.Load(); refused > 0 {
			all[name] = refused
		}
	})
	return all
}

// shadowRefusals returns how many requests each bucket in shadow mode would have refused. It omits buckets with none.
func (a *Admin) shadowRefusals() map[string]uint64 {
	all := make(map[string]uint64)
	a.Engine.InForce().EachOutcome(func(name string, _ bool, o *engine.Outcomes) {
		if refused := o.ShadowRefused.Load(); refused > 0 {
			all[name] = refused
		}
	})
	return all
}

func (a *Admin) droppedTakes() uint64 {
	if a.Queue == nil {
		return 0
	}
	return uint64(a.Queue.Dropped.Load())
}

func (a *Admin) replication() activity.State {
	now := a.Cluster.Replication()
	return activity.State{Lag: now.Lag.Seconds(), Moving: now.Moving}
}

// showActivity serves GET /v1/activity.
func (a *Admin) showActivity(r *server.Request) server.Answer {
	answered, missing := a.fetchActivity(r.Context)
	all := a.Activity.Activity(a.replication(), answered)
	all.Missing = append(all.Missing, missing...)
	return answer(all)
}

// showTop serves GET /v1/top.
func (a *Admin) showTop(r *server.Request) server.Answer {
	answered, missing := a.fetchActivity(r.Context)
	top := a.Activity.Top()
	if r.Query("busiest") == "true" {
		a.Activity.AddBusiest(top, answered)
		top.Busiest.Missing = append(top.Busiest.Missing, missing...)
	}
	for i, c := range top.Callers {
		hash, _ := parseHash(c.Hash) // The Tracker has formatted the hash, so it is valid.
		top.Callers[i].Account = a.Customers.History.Blocked(hash).Account
	}
	return answer(adminapi.Top{Top: *top, Missing: missing})
}
