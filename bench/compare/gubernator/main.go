// Command gubernator is Gubernator's side of the comparison. It is a program of its own, so that the other
// clients do not carry its dependencies.
//
//	gubernator serve batching|no-batching HTTP GRPC PEER,PEER,...   one instance
//	gubernator client batching|no-batching PEER,PEER,...            runs from standard input, see client.Callers.Serve
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/gubernator-io/gubernator/v2"

	"weir/bench/compare/client"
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
	case len(args) == 3 && args[0] == "client":
		ask, err := newClient(ctx, args[1] == "batching", strings.Split(args[2], ","))
		if err != nil {
			return err
		}
		return client.Shared(ask).Serve(ctx, os.Stdin, os.Stdout)
	}
	return errors.New("use serve batching|no-batching HTTP GRPC PEERS, or client batching|no-batching PEERS")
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
