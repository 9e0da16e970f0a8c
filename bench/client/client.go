// Package client measures clients of API servers: the Go client of weir, and a client of Redis that
// runs a script. client.js does the same in JavaScript.
package client

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"weir/bench/load"
	weir "weir/clients/go"
)

//go:embed gcra.lua
var gcra string

// ask requests a decision about a key.
type ask func(ctx context.Context, run *Run, key string) (load.Verdict, error)

// newClient returns the client with that name. The process never closes it.
func newClient(name, address string) (ask, error) {
	switch name {
	case "weir":
		return newWeir(address)
	case "go-redis":
		return newGoRedis(address), nil
	case "rueidis":
		return newRueidis(address)
	}
	return nil, fmt.Errorf("%q is none of weir, go-redis, rueidis", name)
}

func newWeir(address string) (ask, error) {
	var nodes []string
	for host := range strings.SplitSeq(address, ",") {
		nodes = append(nodes, "http://"+host)
	}
	client, err := weir.New(weir.Config{Nodes: nodes, WhenAway: weir.Closed})
	if err != nil {
		return nil, err
	}
	params := map[string]string{"guild_id": "42"}
	return func(ctx context.Context, run *Run, key string) (load.Verdict, error) {
		request := weir.Request{
			Route: run.Route, Params: params,
			Caller: weir.Caller{Account: key, Credential: weir.Session, IP: "203.0.113.7"},
		}
		if run.Teams {
			request.Params, request.Caller.IP = map[string]string{"org": key[:10]}, "2001:"+key[:4]+":"+key[4:8]+":"+key[8:12]+"::1"
		}
		d, err := client.Decide(ctx, request)
		if d.Hold != "" && !d.Degraded {
			request.Action, request.Hold = weir.Release, d.Hold
			d, err = client.Decide(ctx, request)
		}
		switch {
		case err != nil:
			return 0, err
		case d.Away:
			return 0, errors.New("no node has answered")
		case d.Degraded:
			return 0, errors.New("the decision is degraded")
		}
		return verdict(d.Allowed), nil
	}, nil
}

// newGoRedis gives the client a connection for each concurrent request, so that none waits.
func newGoRedis(address string) ask {
	client := redis.NewClient(&redis.Options{Addr: address, PoolSize: maxAtOnce})
	script := redis.NewScript(gcra)
	return func(ctx context.Context, run *Run, key string) (load.Verdict, error) {
		return judge(script.Run(ctx, client, []string{"bucket:" + key}, run.Every, run.Limit).Int64Slice())
	}
}

func newRueidis(address string) (ask, error) {
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}})
	if err != nil {
		return nil, err
	}
	script := rueidis.NewLuaScript(gcra)
	return func(ctx context.Context, run *Run, key string) (load.Verdict, error) {
		args := []string{strconv.FormatInt(run.Every, 10), strconv.FormatInt(run.Limit, 10)}
		return judge(script.Exec(ctx, client, []string{"bucket:" + key}, args).AsIntSlice())
	}, nil
}

// judge parses the answer of the script.
func judge(answer []int64, err error) (load.Verdict, error) {
	if err == nil && len(answer) != 4 {
		err = fmt.Errorf("the script answers %d values", len(answer))
	}
	if err != nil {
		return 0, err
	}
	return verdict(answer[0] == 1), nil
}

func verdict(allowed bool) load.Verdict {
	if allowed {
		return load.Allowed
	}
	return load.Refused
}
