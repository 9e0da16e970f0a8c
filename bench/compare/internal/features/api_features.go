package features

// This file has the features of the HTTP API that need no slot.

import (
	"errors"

	"weir/bench/internal/load"
)

const (
	// smallVisits is how much of a small limit of 10 each key spends.
	smallVisits = 5
	// loginVisits is above the lockout's limit, so a login is refused unless each succeed has cleared its try.
	loginVisits = 8
	// burstVisits is above the check's limit, so a check is refused unless its burst applies.
	burstVisits = 5
)

const ofOrg = `"params":{"org":"` + load.Placeholder + `"}`

var (
	plain        = counted("a plain leaky bucket", request(route("plain")), "plain")
	period       = counted("a large `period`", request(route("period")), "period")
	fixed        = counted("a large `fixed`", request(route("fixed")), "fixed")
	rolling      = counted("a large `rolling`", request(route("rolling")), "rolling")
	smallWindow  = small("a small `window`", "small_window")
	smallPeriod  = small("a small `period`", "small_period")
	smallFixed   = small("a small `fixed`", "small_fixed")
	smallRolling = small("a small `rolling`", "small_rolling")
	penalty      = counted("a bucket with `block_for`", request(route("penalty")), "penalty")
	reported     = counted("a user and a reported month", request(route("search/:org"), ofOrg), "plain", "reported")
	userTeam     = counted("`[user, team]` without a mode", request(route("user-team/:org"), ofOrg), "plain", "team")
	teamUser     = counted("`[team, user]` without a mode", request(route("team-user/:org"), ofOrg), "plain", "team")
	modeAll      = counted("`[user, team]` in `mode: all`", request(route("user-team/:org"), ofOrg, inModeAll), "plain", "team")
	ordinaryPath = counted("an ordinary path", request(field("method", "GET"), field("path", "/shops/42/orders")), "orders")
	oddPath      = counted("an odd path", request(field("method", "GET"), field("path", oddOrders)), "orders")
)

const inModeAll = `"mode":"all"`

// oddOrders is a spelling of /shops/42/orders that servers read in several ways.
const oddOrders = "/Shops//42;1%2Forders/"

// counted returns a feature whose request is allowed, and counts in these buckets. They have limits that no run reaches.
func counted(name, request string, buckets ...string) Feature {
	return countedAt(decidePath, name, request, buckets...)
}

func countedAt(path, name, request string, buckets ...string) Feature {
	checks := []check{isAllowed}
	for _, bucket := range buckets {
		checks = append(checks, countsIn(bucket))
	}
	return Feature{Name: name, Policy: usualPolicy, Decisions: 1, play: func(c *caller) error {
		_, err := c.post(path, same(request), checks...)
		return err
	}}
}

// small returns a feature whose keys spend a part of a small limit, and never return. The bucket's route has its name.
func small(name, bucket string) Feature {
	take := same(request(route(bucket)))
	return Feature{Name: name, Policy: usualPolicy, Decisions: 1, visits: smallVisits, play: func(c *caller) error {
		_, err := c.post(decidePath, take, isAllowed, spentExactly(bucket, c.visit))
		return err
	}}
}

var namespace = func() Feature {
	f := countedAt("/ns/shop"+decidePath, "a plain leaky bucket in a namespace", request(route("plain")), "plain")
	f.Policy = namespacePolicy
	f.IsRecent = true
	return f
}()

// fourLimits counts in three partitions, and its answer has five headers.
var fourLimits = Feature{
	Name: "`global`, user, organisation and address, with headers", Policy: TeamPolicy, Decisions: 1,
	play: func(c *caller) error {
		_, err := c.post(decidePath, func(i int) string {
			who := field("account", load.Placeholder) + "," + field("ip", c.address(i))
			return `{` + route("orgs/:org/projects") + `,` + ofOrg + `,"caller":{` + who + `}}`
		}, isAllowed, countsIn("global"), countsIn("user"), countsIn("team"), countsIn("address"))
		return err
	},
}

// refused spends each key's only unit at the first visit, which is not measured.
var refused = Feature{Name: "a refused caller", Policy: usualPolicy, Decisions: 1, play: func(c *caller) error {
	verdict := isRefused
	if c.visit == 1 {
		verdict = isAllowed
	}
	_, err := c.post(decidePath, same(request(route("spent"))), verdict, spentExactly("spent", 1))
	return err
}}

// modeAllRefused is allowed at the first visit of a key, too. Its first bucket must keep that count ever after.
var modeAllRefused = Feature{Name: "a refused caller in `mode: all`", Policy: usualPolicy, Decisions: 1, play: func(c *caller) error {
	verdict := isRefused
	if c.visit == 1 {
		verdict = isAllowed
	}
	_, err := c.post(decidePath, same(request(route("spared"), inModeAll)), verdict, spentExactly("spared", 1))
	return err
}}

// refund finds only its own unit spent at each take, which shows that the previous refund has worked.
var refund = Feature{Name: "a take and its refund", Policy: usualPolicy, Decisions: 2, play: func(c *caller) error {
	takes, err := c.post(decidePath, same(request(route("refunded"))), isAllowed, spentExactly("refunded", 1), isRefundable)
	if err != nil {
		return err
	}
	_, err = c.post(decidePath, func(i int) string {
		fields := []string{route("refunded"), field("action", "refund"), `"undo":["refunded"]`}
		if receipt := takes[i].Refundable[0].Receipt; receipt != "" {
			fields = append(fields, `"receipts":["`+receipt+`"]`)
		}
		if at := takes[i].ReservedAt; at != nil {
			fields = append(fields, `"reserved_at":`+string(at))
		}
		return request(fields...)
	}, isAllowed)
	return err
}}

func isRefundable(a *answer) error {
	if len(a.Refundable) != 1 {
		return errors.New("the take is not refundable")
	}
	return nil
}

var login = Feature{
	Name: "a lockout's take and `succeed`", Policy: usualPolicy, Decisions: 2, visits: loginVisits,
	play: func(c *caller) error {
		const path = "/v1/allowances/log_in"
		const subject = `"subject":{"email":"` + load.Placeholder + `@example.com","ip":"203.0.113.7"}`
		if _, err := c.post(path, same(`{"action":"take",`+subject+`}`), isAllowed, spent("log_in/failures", 0, 1)); err != nil {
			return err
		}
		_, err := c.post(path, same(`{"action":"succeed",`+subject+`}`), isAllowed)
		return err
	},
}

var burstCheck = Feature{
	Name: "`/v1/check` with a burst", Policy: usualPolicy, Decisions: 1, visits: burstVisits,
	play: func(c *caller) error {
		const checks = `{"checks":[{"key":"` + load.Placeholder + `","limit":2,"window":"1d","burst":10}]}`
		_, err := c.post("/v1/check", same(checks), isAllowed, spentExactly("", c.visit))
		return err
	},
}
