package client

import (
	"crypto/sha1"
	_ "embed"
	"fmt"

	"github.com/redis/rueidis"
)

// The prefixes of the keys that hold an account's two buckets of [Chat].
const (
	GlobalBuckets = "global:"
	GuildBuckets  = "emojis:"
)

//go:embed chat.lua
var chatScript string

// A call is a script that decides both limits of a route. It takes two keys and four numbers, and returns six numbers.
type call struct {
	keys   func(run *Run, account uint64) (first, second string)
	limits func(run *Run) []string

	lua                    *rueidis.Lua
	withScript, withDigest string // the beginnings of a command in Redis's protocol
}

var (
	searchCall = newCall(quotaScript, searchKeys, searchLimits)
	chatCall   = newCall(chatScript, chatKeys, chatLimits)
)

func newCall(script string, keys func(*Run, uint64) (string, string), limits func(*Run) []string) *call {
	return &call{
		keys: keys, limits: limits, lua: rueidis.NewLuaScript(script),
		withScript: "*9\r\n" + bulk("EVAL", script, "2"),
		withDigest: "*9\r\n" + bulk("EVALSHA", fmt.Sprintf("%x", sha1.Sum([]byte(script))), "2"),
	}
}

func (r *Run) call() *call {
	if r.Route == Chat {
		return chatCall
	}
	return searchCall
}

func searchKeys(run *Run, account uint64) (user, month string) {
	return Users + NameOf(account), Counters + run.OrgOf(account)
}

func searchLimits(run *Run) []string {
	return []string{decimal(run.Every), decimal(run.Limit), decimal(run.Quota), decimal(run.MonthEnds)}
}

func chatKeys(_ *Run, account uint64) (global, route string) {
	name := NameOf(account)
	return GlobalBuckets + name, GuildBuckets + guildID + ":" + name
}

func chatLimits(run *Run) []string {
	return []string{decimal(run.GlobalEvery), decimal(run.GlobalLimit), decimal(run.Every), decimal(run.Limit)}
}
