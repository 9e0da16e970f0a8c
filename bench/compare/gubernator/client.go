package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gubernator-io/gubernator/v2"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/batch"
)

const (
	limitsPerRequest = 2
	limitsPerCall    = 1000 // the most that Gubernator accepts
)

// limits are those of one request.
type limits = []*gubernator.RateLimitReq

// instance is a gRPC connection.
type instance struct{ gubernator.V1Client }

func newClient(ctx context.Context, batching bool, addresses []string) (client.Ask, error) {
	var instances []instance
	for _, address := range addresses {
		connection, err := gubernator.DialV1Server(address, nil)
		if err != nil {
			return nil, err
		}
		instances = append(instances, instance{connection})
	}
	if batching {
		return askInBatches(ctx, instances), nil
	}
	return askInTurn(instances), nil
}

// askInBatches returns a client that gives all waiting requests to the next instance without a call.
func askInBatches(ctx context.Context, instances []instance) client.Ask {
	queue := batch.NewQueue[limits, bool](limitsPerCall / limitsPerRequest)
	for _, i := range instances {
		go queue.Serve(ctx, i.decide)
	}
	return func(_ context.Context, run *client.Run, account uint64) (bool, error) {
		return queue.Do(request(run, account))
	}
}

// askInTurn returns a client that makes a call for each request.
func askInTurn(instances []instance) client.Ask {
	var turn atomic.Uint64
	return func(ctx context.Context, run *client.Run, account uint64) (bool, error) {
		next := instances[turn.Add(1)%uint64(len(instances))]
		allowed, err := next.decide(ctx, []limits{request(run, account)})
		return err == nil && allowed[0], err
	}
}

// decide makes one call, and returns whether each request is allowed.
func (i instance) decide(ctx context.Context, requests []limits) ([]bool, error) {
	all := slices.Concat(requests...)
	answer, err := i.GetRateLimits(ctx, &gubernator.GetRateLimitsReq{Requests: all})
	if err != nil {
		return nil, err
	}
	if len(answer.Responses) != len(all) {
		return nil, fmt.Errorf("%d answers to %d limits", len(answer.Responses), len(all))
	}
	allowed := slices.Repeat([]bool{true}, len(requests))
	for n, limit := range answer.Responses {
		if limit.Error != "" {
			return nil, errors.New(limit.Error)
		}
		if limit.Status != gubernator.Status_UNDER_LIMIT {
			allowed[n/limitsPerRequest] = false
		}
	}
	return allowed, nil
}

// request returns the README's request of an account.
func request(run *client.Run, account uint64) limits {
	window := time.Duration(run.Limit*run.Every) * time.Microsecond
	return limits{{
		Name: "user", UniqueKey: client.NameOf(account), Hits: 1, Limit: run.Limit,
		Algorithm: gubernator.Algorithm_LEAKY_BUCKET, Duration: window.Milliseconds(),
	}, {
		Name: "monthly", UniqueKey: run.OrgOf(account), Hits: 1, Limit: run.Quota,
		Behavior: gubernator.Behavior_DURATION_IS_GREGORIAN, Duration: gubernator.GregorianMonths,
	}}
}
