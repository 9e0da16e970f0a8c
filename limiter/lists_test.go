package limiter_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/limiter"
	"weir/tests/kit/limitertest"

	"weir/policy"
)

// list decides requests of acme in one batch. It returns a + for each allowed one and a - for each refused one, and the
// decisions.
func list(s *limitertest.Nodes, requests ...string) (verdicts string, decisions []limiter.Decision) {
	s.T.Helper()
	var b limiter.Batch
	for _, fields := range requests {
		request := new(policy.Request)
		same(s.T, "error", json.Unmarshal([]byte(`{"params":{"org":"acme"},`+fields+`}`), request), nil)
		b.Add(request)
	}
	s.Next().DecideBatch(s.T.Context(), &b)
	for _, item := range b.Items() {
		same(s.T, "error", item.Err, nil)
		decisions = append(decisions, item.Decision)
		if item.Decision.Allowed() {
			verdicts += "+"
		} else {
			verdicts += "-"
		}
	}
	return verdicts, decisions
}

const inPosts = `"buckets":["posts"],`

func TestListRemembersThePlanOfItsLastTake(t *testing.T) {
	const pro, ordinary = inPosts + asPro, inPosts + `"caller":{"flags":[]}`
	const charge, known = inPosts + `"action":"charge","cost":1`, inPosts + `"known":true`
	for _, c := range []struct {
		name   string
		before bool // the customer has a name with the ordinary plan
		list   []string
		want   int64
	}{
		{"a charge in a new period", false, []string{pro, charge}, 500},
		{"a charge", true, []string{pro, charge}, 500},
		{"an operator's take", true, []string{pro, known}, 500},
		{"a return to the recorded plan", true, []string{pro, ordinary}, 100},
	} {
		for _, period := range []string{"day", "month"} {
			limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
				s.Edit(posts("limit: 100, report: true, flags: {PRO: 500}, period: " + period))
				if c.before {
					list(s, ordinary)
					time.Sleep(time.Second) // the name reaches all nodes
				}
				_, decisions := list(s, c.list...)
				same(t, c.name+", the limit of the last request", decisions[1].Results[0].Limit, c.want)
				time.Sleep(time.Second)
				same(t, c.name+", the remembered limit", s.Decide("posts", "acme", `"action":"peek"`).Results[0].Limit, c.want)
			})
		}
	}
}

func TestChargeRightAfterATakeHasItsPlan(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Limiters = s.Limiters[:1]
		s.Edit(posts("limit: 100, period: day, report: true, flags: {PRO: 500}"))
		s.Ask("posts", "acme", asPro)
		same(t, "charge", s.Ask("posts", "acme", `"action":"charge","cost":200`), "201/500 until 01-02 00:00")
	})
}

func TestCorrectionInAListFindsTheShareThatATakeHasMoved(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 10, window: 2s, flags: {PRO: {limit: 10, window: 1d}}"))
		list(s, inPosts+`"cost":5,`+asPro, inPosts+`"action":"charge","cost":3`)
		s.Clock.Advance(time.Minute)
		same(t, "spent", limitertest.Spent(s.Decide("posts", "acme", `"cost":0,`+asPro).Results[0]), 8)
	})
}

// inTwoPartitions returns a policy in mode all whose route has the bucket posts, and one with another key.
func inTwoPartitions(fields, other string) string {
	return "version: 1\nmode: all\nroutes: {GET /: [posts, other]}\nbuckets:\n" +
		"  posts: {counts: cost, key: [params.org], " + fields + "}\n" +
		"  other: {key: [account], " + other + "}"
}

// by returns the fields of a request for that route.
func by(account string, cost int) string {
	return fmt.Sprintf(`"route":"GET /","caller":{"account":%q},"cost":%d`, account, cost)
}

func TestListInModeAllSendsEachNoticeOnce(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(inTwoPartitions("limit: 10, period: month, notify: [80%]", "limit: 1, window: 1d"))
		notices := listen(s)
		list(s, by("bob", 0))
		verdicts, decisions := list(s, by("ann", 8), by("bob", 1), by("eve", 1))
		same(t, "verdicts", verdicts, "+-+")
		same(t, "notices", notices(), "80@8a")
		same(t, "effects of the first", strings.Join(decisions[0].Effects, " "), "notify:posts:80")
	})
}

func TestBlockInModeAllRefusesOnlyLaterRequestsOfTheList(t *testing.T) {
	for _, c := range []struct {
		name string
		list []string
		want string
	}{
		{"a later request is too large", []string{by("ann", 1), by("ann", 9), by("ann", 1)}, "+--"},
		{"it is too large only after the first", []string{by("ann", 3), by("ann", 3), by("ann", 0)}, "+--"},
		{"another bucket refuses it, too", []string{by("ann", 3), by("bob", 3), by("ann", 1)}, "+--"},
		{"the refused one has found enough", []string{by("ann", 3), by("bob", 1), by("ann", 1)}, "+-+"},
	} {
		limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
			s.Edit(inTwoPartitions("limit: 10, period: month, block_for: 1h, scope: shared", "limit: 5, window: 1d"))
			list(s, by("bob", 1), by("bob", 1), by("bob", 1), by("bob", 1), by("bob", 1))
			verdicts, _ := list(s, c.list...)
			same(t, c.name, verdicts, c.want)
		})
	}
}

func TestSecondRefundOfAListFindsTheFullestPeriod(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 100, period: month"))
		s.Ask("posts", "acme", `"cost":30,"billing_day":10`)
		s.Ask("posts", "acme", `"cost":20,"billing_day":20`)
		s.Edit(posts("limit: 100, period: month, report: true"))
		_, decisions := list(s, inPosts+`"action":"refund","cost":30`, inPosts+`"action":"refund","cost":5`)
		same(t, "used", decisions[1].Results[0].Used, 15)
	})
}

// The last request waits an hour in slow, so it takes a turn in fast that lies behind those of the earlier requests.
func TestRequestThatLinesUpOvertakesNoEarlierOneOfTheList(t *testing.T) {
	limitertest.WithBuckets(t, `
  fast: {limit: 10, window: 10m, wait: 2h, key: [params.org]}
  slow: {limit: 1, window: 1h, wait: 2h, key: [params.org]}
  quota: {limit: 2, period: month, key: [account]}`, func(t *testing.T, s *limitertest.Nodes) {
		const early = `"buckets":["quota","fast"],"caller":{"account":"ann"},"can_wait":true`
		list(s, `"buckets":["slow"]`)
		verdicts, decisions := list(s, early, early, `"buckets":["slow","fast"],"can_wait":true`)
		same(t, "verdicts", verdicts, "+++")
		same(t, "delays", fmt.Sprint(decisions[0].Delay, decisions[1].Delay, decisions[2].Delay), "0s 0s 1h0m0s")
	})
}

func TestAnonymousAndCallerShareALine(t *testing.T) {
	limitertest.WithBuckets(t, `
  a: {limit: 1, window: 1m, wait: 1h, key: [anonymous]}
  b: {limit: 1, window: 2m, wait: 1h, key: [caller]}`, func(t *testing.T, s *limitertest.Nodes) {
		for i := range 20 { // not only by chance
			request := fmt.Sprintf(`"buckets":["a","b"],"caller":{"ip":"192.0.2.%d"},"can_wait":true`, i)
			_, decisions := list(s, request, request)
			same(t, "delay", decisions[1].Delay, 2*time.Minute)
		}
	})
}

// carrying has three buckets with five windows each, so that a request must peek at nine other counts first.
func carrying() string {
	const plans = `{limit: 1, window: 1h, key: [params.org], flags: {A: {limit: 1, window: 2h}, B: {limit: 1, window: 3h}, ` +
		`C: {limit: 1, window: 4h}, D: {limit: 1, window: 5h}}}`
	return fmt.Sprintf("version: 1\nbuckets: {x: %s, y: %[1]s, z: %[1]s}", plans)
}

func TestLongListFindsTheSharesOfOtherPlans(t *testing.T) {
	const inAll = `"buckets":["x","y","z"],"caller":{"account":"1","flags":[%q]}`
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(carrying())
		list(s, fmt.Sprintf(inAll, "A"))
		for _, plan := range []string{"B", "C", "D"} { // each goes to another node
			verdicts, _ := list(s, slices.Repeat([]string{fmt.Sprintf(inAll, plan)}, 1000)...)
			same(t, "allowed under the plan "+plan, strings.Count(verdicts, "+"), 0)
		}
	})
}
