package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"weir/bench/compare/client"
	"weir/bench/internal/load"
	"weir/bench/internal/routes"
	weir "weir/clients/go"
)

const (
	chatPolicy = "bench/compare/chat.yaml"
	chatRows   = "chat route, " // begins the names of its rows
	chatWindow = 366 * 24 * time.Hour
)

// The chat route with the limit of its own bucket, and the limit of the global bucket before that.
var (
	chat       = routes.Route{Name: client.Chat, Model: load.Model{Limit: 1000, Window: chatWindow}}
	chatGlobal = load.Model{Limit: 5000, Window: chatWindow}
)

// compareChat repeats a pairing with the chat route, on servers of its own.
func (c *comparison) compareChat(p pairing, kind string, peer starter, steps ...step) error {
	p.name = chatRows + p.name
	p.isChat = true
	return c.compareLayouts(p, kind, chatPolicy, peer, steps...)
}

// every returns the microseconds in which one unit drains.
func every(m load.Model) int64 { return m.Window.Microseconds() / m.Limit }

// chatCounts are the sums of all accounts' buckets.
type chatCounts struct{ global, route int64 }

// check returns an error unless the global buckets have counted all requests, and those of the route the admitted ones.
func (c chatCounts) check(answered, admitted int64) error {
	if c.global != answered {
		return fmt.Errorf("the global buckets add up to %d, but %d requests were answered", c.global, answered)
	}
	if c.route != admitted {
		return fmt.Errorf("the route's buckets add up to %d, but %d requests were admitted", c.route, admitted)
	}
	return nil
}

// countChat returns the counts that a client's servers have.
func (c *comparison) countChat(ctx context.Context, a *apiClient) (chatCounts, error) {
	if isWeir := len(a.servers.addresses) > 0; isWeir {
		return peekChat(ctx, a.servers.hosts[0], a.accounts)
	}
	redis, err := c.dialRedis(a.servers.hosts[0])
	if err != nil {
		return chatCounts{}, err
	}
	defer redis.Close()
	global, errGlobal := sumBuckets(ctx, redis, client.GlobalBuckets, chatGlobal)
	route, errRoute := sumBuckets(ctx, redis, client.GuildBuckets, chat.Model)
	return chatCounts{global, route}, errors.Join(errGlobal, errRoute)
}

// bucketsScript adds up the units in all leaky buckets whose keys match a pattern.
const bucketsScript = `local clock = redis.call('TIME')
local now, sum = clock[1] * 1000000 + clock[2], 0
for _, key in ipairs(redis.call('KEYS', ARGV[1])) do sum = sum + math.ceil((redis.call('GET', key) - now) / ARGV[2]) end
return sum`

func sumBuckets(ctx context.Context, redis rueidis.Client, prefix string, m load.Model) (int64, error) {
	return rueidis.NewLuaScript(bucketsScript).Exec(ctx, redis, nil, []string{prefix + "*", fmt.Sprint(every(m))}).AsInt64()
}

// peekChat asks a node for the counts of ranges of accounts. weir lists no leaky buckets.
func peekChat(ctx context.Context, host string, accounts map[uint64]uint64) (sum chatCounts, _ error) {
	node, err := weir.New(weir.Config{Nodes: []string{"http://" + host}, WhenAway: weir.Failing, Timeout: patience})
	if err != nil {
		return sum, err
	}
	defer node.Close()
	var peeks []weir.Request
	for first, n := range accounts {
		for i := range n {
			peeks = append(peeks, client.PeekChat(first+i))
		}
	}
	for some := range slices.Chunk(peeks, 100) {
		decisions, err := node.DecideAll(ctx, some)
		if err != nil {
			return sum, err
		}
		for _, d := range decisions {
			if d.Degraded || len(d.Buckets) != 2 {
				return sum, fmt.Errorf("a peek is degraded, or lacks a bucket: %+v", d)
			}
			sum.global += int64(d.Buckets[0].Limit - d.Buckets[0].Remaining)
			sum.route += int64(d.Buckets[1].Limit - d.Buckets[1].Remaining)
		}
	}
	return sum, nil
}
