package client

import (
	"context"
	"crypto/sha1"
	_ "embed"
	"fmt"
	"strconv"
	"strings"

	"github.com/redis/rueidis"

	"weir/bench/compare/internal/credentials"
)

// The clients of Redis.
const (
	Redis              = "redis"                // one script decides both limits
	RedisIncrex        = "redis-increx"         // two commands in one round trip, without a script
	RedisCluster       = "redis-cluster"        // the keys lie in different slots, so each has its own script
	RedisClusterTagged = "redis-cluster-tagged" // the organisation is a hash tag of both keys
)

// Counters is the prefix of the keys in which Redis counts the month of an organisation.
const Counters = "monthly:"

// Users is the prefix of the keys that hold the bucket of an account.
const Users = "user:"

var (
	//go:embed gcra.lua
	gcraScript string
	//go:embed month.lua
	monthScript string
	//go:embed quota.lua
	quotaScript string
)

// QuotaScript returns the script for [Search].
func QuotaScript() string { return quotaScript }

// QuotaDigest returns the name under which Redis knows the script for [Search].
func QuotaDigest() string { return fmt.Sprintf("%x", sha1.Sum([]byte(quotaScript))) }

// scripts asks Redis through rueidis.
type scripts struct {
	redis       rueidis.Client
	gcra, month *rueidis.Lua
}

func newRueidis(name, address string, access credentials.Set) (Ask, error) {
	redis, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: strings.Split(address, ","), TLSConfig: access.TLS, Password: access.Token})
	if err != nil {
		return nil, err
	}
	s := &scripts{redis, rueidis.NewLuaScript(gcraScript), rueidis.NewLuaScript(monthScript)}
	switch name {
	case RedisIncrex:
		return s.askIncrex, nil
	case RedisCluster:
		return s.askInTurn, nil
	case RedisClusterTagged:
		return s.askTagged, nil
	}
	return s.ask, nil
}

func (s *scripts) ask(ctx context.Context, run *Run, account uint64) (bool, error) {
	if run.Route != Search && run.Route != Chat {
		return s.takeUser(ctx, run, account)
	}
	first, second := run.call().keys(run, account)
	return s.takeBoth(ctx, run, first, second)
}

func (s *scripts) askTagged(ctx context.Context, run *Run, account uint64) (bool, error) {
	tag := "{" + run.OrgOf(account) + "}"
	return s.takeBoth(ctx, run, Users+tag+NameOf(account), Counters+tag)
}

// askIncrex counts the user in a fixed window. It counts the month even if that refuses the request.
func (s *scripts) askIncrex(ctx context.Context, run *Run, account uint64) (bool, error) {
	take := func(key string, limit int64, expiry string, at int64) rueidis.Completed {
		return s.redis.B().Arbitrary("INCREX").Keys(key).Args("BYINT", "1", "UBOUND", decimal(limit), expiry, decimal(at), "ENX").Build()
	}
	allowed := true
	for _, result := range s.redis.DoMulti(ctx,
		take(Users+NameOf(account), run.Limit, "PX", run.Every*run.Limit/1000),
		take(Counters+run.OrgOf(account), run.Quota, "EXAT", run.MonthEnds),
	) {
		answer, err := result.AsIntSlice() // the count, and what was added
		if err != nil {
			return false, err
		}
		allowed = allowed && len(answer) == 2 && answer[1] == 1
	}
	return allowed, nil
}

// askInTurn counts the month only if the user's bucket allows the request, as weir does.
func (s *scripts) askInTurn(ctx context.Context, run *Run, account uint64) (bool, error) {
	if allowed, err := s.takeUser(ctx, run, account); !allowed {
		return false, err
	}
	keys := []string{Counters + run.OrgOf(account)}
	return isAllowed(s.month.Exec(ctx, s.redis, keys, []string{decimal(run.Quota), decimal(run.MonthEnds)}))
}

func (s *scripts) takeUser(ctx context.Context, run *Run, account uint64) (bool, error) {
	keys := []string{Users + NameOf(account)}
	return isAllowed(s.gcra.Exec(ctx, s.redis, keys, []string{decimal(run.Every), decimal(run.Limit)}))
}

func (s *scripts) takeBoth(ctx context.Context, run *Run, first, second string) (bool, error) {
	call := run.call()
	return isAllowed(call.lua.Exec(ctx, s.redis, []string{first, second}, call.limits(run)))
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

// isAllowed parses the answer of a script.
func isAllowed(result rueidis.RedisResult) (bool, error) {
	answer, err := result.AsIntSlice()
	return len(answer) > 0 && answer[0] == 1, err
}
