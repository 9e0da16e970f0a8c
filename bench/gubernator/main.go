// Command gubernator is Gubernator's side of the comparison. It is a program of its own, so that the other
// clients do not carry its dependencies.
//
//	gubernator serve batching|no-batching HTTP GRPC PEER,PEER,...   one instance
//	gubernator client PEER,PEER,...                                 runs from standard input, see client.Ask.Serve
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gubernator-io/gubernator/v2"

	"weir/bench/client"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "gubernator:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	switch {
	case len(args) == 5 && args[0] == "serve":
		return serve(ctx, args[1] == "batching", args[2], args[3], strings.Split(args[4], ","))
	case len(args) == 2 && args[0] == "client":
		ask, err := newClient(strings.Split(args[1], ","))
		if err != nil {
			return err
		}
		return ask.Serve(ctx, os.Stdin, os.Stdout)
	}
	return errors.New("use serve batching|no-batching HTTP GRPC PEERS, or client PEERS")
}

// serve runs one instance until the process is killed.
func serve(ctx context.Context, batching bool, httpAddress, grpcAddress string, peers []string) error {
	daemon, err := gubernator.SpawnDaemon(ctx, gubernator.DaemonConfig{
		HTTPListenAddress: httpAddress,
		GRPCListenAddress: grpcAddress,
		AdvertiseAddress:  grpcAddress,
		CacheSize:         2_000_000, // the default of 50,000 would forget counts
		Behaviors: gubernator.BehaviorConfig{
			DisableBatching: !batching,
			BatchTimeout:    5 * time.Second, // the default of 0.5 s fails calls under full load
		},
	})
	if err != nil {
		return err
	}
	var members []gubernator.PeerInfo
	for _, peer := range peers {
		members = append(members, gubernator.PeerInfo{GRPCAddress: peer})
	}
	daemon.SetPeers(members)
	fmt.Println("instance is ready")
	<-ctx.Done()
	return nil
}

// newClient returns a client that asks the instances in turn over gRPC, for both limits in one call.
func newClient(addresses []string) (client.Ask, error) {
	var instances []gubernator.V1Client
	for _, address := range addresses {
		instance, err := gubernator.DialV1Server(address, nil)
		if err != nil {
			return nil, err
		}
		instances = append(instances, instance)
	}
	var turn atomic.Uint64
	return func(ctx context.Context, run *client.Run, account uint64) (bool, error) {
		instance := instances[turn.Add(1)%uint64(len(instances))]
		answer, err := instance.GetRateLimits(ctx, request(run, account))
		if err != nil {
			return false, err
		}
		allowed := true
		for _, limit := range answer.Responses {
			if limit.Error != "" {
				return false, errors.New(limit.Error)
			}
			allowed = allowed && limit.Status == gubernator.Status_UNDER_LIMIT
		}
		return allowed, nil
	}, nil
}

// request returns the README's request of an account.
func request(run *client.Run, account uint64) *gubernator.GetRateLimitsReq {
	window := time.Duration(run.Limit*run.Every) * time.Microsecond
	return &gubernator.GetRateLimitsReq{Requests: []*gubernator.RateLimitReq{{
		Name: "user", UniqueKey: client.NameOf(account), Hits: 1, Limit: run.Limit,
		Algorithm: gubernator.Algorithm_LEAKY_BUCKET, Duration: window.Milliseconds(),
	}, {
		Name: "monthly", UniqueKey: run.OrgOf(account), Hits: 1, Limit: run.Quota,
		Behavior: gubernator.Behavior_DURATION_IS_GREGORIAN, Duration: gubernator.GregorianMonths,
	}}}
}
