package flood

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"

	"weir/bench/compare/client"
	weir "weir/clients/go"
)

// SentinelGroup is the name under which the Sentinels know the primary and its replicas.
const SentinelGroup = "limits"

// sentinelClient sends only the README's request.
type sentinelClient struct {
	redis *redis.Client
	quota *redis.Script
}

// Sentinel returns a client of the primary that the Sentinels name. It is go-redis with its defaults, except that it
// obeys a request's deadline. The process never closes it.
func Sentinel(sentinels []string) Client {
	options := &redis.FailoverOptions{MasterName: SentinelGroup, SentinelAddrs: sentinels, ContextTimeoutEnabled: true}
	return &sentinelClient{redis.NewFailoverClient(options), redis.NewScript(client.QuotaScript())}
}

func (s *sentinelClient) ask(ctx context.Context, r request) answer {
	ctx, cancel := context.WithTimeout(ctx, weir.DefaultTimeout)
	defer cancel()
	keys := []string{client.Users + client.NameOf(r.account), client.Counters + client.NameOf(r.key.number)}
	numbers, err := s.quota.Run(ctx, s.redis, keys, userWindow.Microseconds()/userLimit, userLimit, monthlyLimit, monthEnds).Int64Slice()
	return answer{allowed: len(numbers) > 0 && numbers[0] == 1, err: err}
}

func (s *sentinelClient) counts(ctx context.Context, keys []key) (map[key]int, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	counts := map[key]int{}
	for _, k := range keys {
		n, err := s.redis.Get(ctx, client.Counters+client.NameOf(k.number)).Int()
		if err != nil && !errors.Is(err, redis.Nil) {
			return nil, err
		}
		counts[k] = n
	}
	return counts, nil
}
