package flood

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"weir/bench/compare/client"
	weir "weir/clients/go"
)

// monthEnds is when the counters expire. Any time after the trial will do.
var monthEnds = time.Now().AddDate(0, 1, 0).Unix()

type redisServer struct {
	bystander client.Ask
	reader    rueidis.Client
	sender    []string
}

// Redis returns the server for one Redis. The command gets a [Sender] as JSON in a further argument, and must call its
// FloodRedis. The process never closes the server.
func Redis(host string, command ...string) (Server, error) {
	bystander, err := client.New(client.Redis, host)
	if err != nil {
		return nil, err
	}
	reader, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{host}, ForceSingleClient: true})
	return &redisServer{bystander, reader, command}, err
}

func (s *redisServer) ask(ctx context.Context, r request) answer {
	ctx, cancel := context.WithTimeout(ctx, weir.DefaultTimeout)
	defer cancel()
	run := client.Run{
		Route: client.Search, Limit: userLimit, Every: userWindow.Microseconds() / userLimit,
		Quota: monthlyLimit, MonthEnds: monthEnds, FirstOrg: r.key.number, Orgs: 1,
	}
	if r.key.scarce {
		run = client.Run{Route: scarceRoute, Limit: scarceLimit, Every: scarceWindow.Microseconds() / scarceLimit}
	}
	allowed, err := s.bystander(ctx, &run, r.account)
	return answer{allowed: allowed, err: err}
}

func (s *redisServer) counts(ctx context.Context, keys []key) (map[key]int, error) {
	counts := map[key]int{}
	for _, k := range keys {
		prefix := client.Counters
		if k.scarce {
			prefix = client.Users
		}
		value, err := s.reader.Do(ctx, s.reader.B().Get().Key(prefix+client.NameOf(k.number)).Build()).AsInt64()
		switch {
		case rueidis.IsRedisNil(err):
			counts[k] = 0
		case err != nil:
			return nil, err
		case k.scarce:
			untilEmpty := time.Until(time.UnixMicro(value))
			counts[k] = int(math.Round(scarceLimit * untilEmpty.Seconds() / scarceWindow.Seconds()))
		default:
			counts[k] = int(value)
		}
	}
	return counts, nil
}

func (s *redisServer) command(sender Sender) []string {
	text, _ := json.Marshal(sender) // numbers and a string
	return append(slices.Clone(s.sender), string(text))
}
