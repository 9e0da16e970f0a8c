// Package client measures clients of API servers: the Go client of weir, and a client of Redis that
// runs a script. client.js and client.py do the same for the route [Search].
package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"weir/bench/compare/internal/credentials"
	weir "weir/clients/go"
)

// Search is a route of examples/limits.yaml. Its requests have an organisation, and those of all other routes have a guild.
const Search = "GET /orgs/:org/search"

// Chat is the chat route. Both of its buckets belong to the caller.
const Chat = "GET /guilds/:guild_id/emojis"

// Ask requests a decision about an account.
type Ask func(ctx context.Context, run *Run, account uint64) (allowed bool, err error)

// Callers returns the client of each concurrent caller. It is not safe for concurrent use.
type Callers func(caller int) Ask

// Shared returns callers that all use one client.
func Shared(ask Ask) Callers { return func(int) Ask { return ask } }

// NewCallers returns callers that use the client with that name. The process never closes it.
func NewCallers(name, address string, access credentials.Set) (Callers, error) {
	switch name {
	case WeirSingle:
		return separatelyAtNodes(strings.Split(address, ",")), nil
	case RedisSingle:
		return separately(strings.Split(address, ","), connectRedis), nil
	}
	ask, err := newShared(name, address, access)
	return Shared(ask), err
}

// New returns a client for concurrent use, of servers without protection. The process never closes it.
func New(name, address string) (Ask, error) { return newShared(name, address, credentials.Set{}) }

func newShared(name, address string, access credentials.Set) (Ask, error) {
	switch name {
	case "weir":
		return newWeir(address, access)
	case Redis, RedisIncrex, RedisCluster, RedisClusterTagged:
		return newRueidis(name, address, access)
	}
	return nil, fmt.Errorf("%q is none of weir, %s, %s, %s, %s", name, Redis, RedisIncrex, RedisCluster, RedisClusterTagged)
}

func newWeir(address string, access credentials.Set) (Ask, error) {
	var nodes []string
	for host := range strings.SplitSeq(address, ",") {
		nodes = append(nodes, access.URL(host))
	}
	client, err := weir.New(weir.Config{Nodes: nodes, WhenAway: weir.Closed, TLS: access.TLS, Token: access.Token})
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, run *Run, account uint64) (bool, error) {
		d, err := client.Decide(ctx, run.request(account))
		switch {
		case err != nil:
			return false, err
		case d.Away:
			return false, errors.New("no node has answered")
		case d.Degraded:
			return false, errors.New("the decision is degraded")
		case run.Route == Search && d.Headers["X-RateLimit-Remaining"] == "":
			return false, errors.New("the decision has no headers")
		}
		return d.Allowed, nil
	}, nil
}

const guildID = "42"

var guild = map[string]string{"guild_id": guildID}

// PeekChat returns the request that shows an account's counts for [Chat].
func PeekChat(account uint64) weir.Request {
	request := (&Run{Route: Chat}).request(account)
	request.Action = weir.Peek
	return request
}

// request returns an account's request. That for Search is what the middleware sends in front of an http.ServeMux.
func (r *Run) request(account uint64) weir.Request {
	name := NameOf(account)
	request := weir.Request{Route: r.Route, Caller: weir.Caller{Account: name, IP: "203.0.113.7"}}
	if r.Route == Search {
		request.Params, request.CanWait = map[string]string{"org": r.OrgOf(account)}, true
	} else {
		request.Params, request.Caller.Credential = guild, weir.Session
	}
	return request
}
