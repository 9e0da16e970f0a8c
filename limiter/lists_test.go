package limiter

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/policy"
)

// list decides requests of acme in one batch. It returns a + for each allowed one and a - for each refused one, and the
// decisions.
func (s *sellers) list(requests ...string) (verdicts string, decisions []Decision) {
	s.t.Helper()
	var b Batch
	for _, fields := range requests {
		request := new(policy.Request)
		same(s.t, "error", json.Unmarshal([]byte(`{"params":{"org":"acme"},`+fields+`}`), request), nil)
		b.Add(request)
	}
	s.next().DecideBatch(s.t.Context(), &b)
	for _, item := range b.Items() {
		same(s.t, "error", item.Err, nil)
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
			withSellers(t, 0, func(t *testing.T, s *sellers) {
				s.edit(posts("limit: 100, report: true, flags: {PRO: 500}, period: " + period))
				if c.before {
					s.list(ordinary)
					time.Sleep(time.Second) // the name reaches all nodes
				}
				_, decisions := s.list(c.list...)
				same(t, c.name+", the limit of the last request", decisions[1].Results[0].Limit, c.want)
				time.Sleep(time.Second)
				same(t, c.name+", the remembered limit", s.decide("posts", "acme", `"action":"peek"`).Results[0].Limit, c.want)
			})
		}
	}
}

func TestChargeRightAfterATakeHasItsPlan(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.limiters = s.limiters[:1]
		s.edit(posts("limit: 100, period: day, report: true, flags: {PRO: 500}"))
		s.ask("posts", "acme", asPro)
		same(t, "charge", s.ask("posts", "acme", `"action":"charge","cost":200`), "201/500 until 01-02 00:00")
	})
}

func TestCorrectionInAListFindsTheShareThatATakeHasMoved(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.edit(posts("limit: 10, window: 2s, flags: {PRO: {limit: 10, window: 1d}}"))
		s.list(inPosts+`"cost":5,`+asPro, inPosts+`"action":"charge","cost":3`)
		s.clock.Advance(time.Minute)
		same(t, "spent", spent(s.decide("posts", "acme", `"cost":0,`+asPro).Results[0]), 8)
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
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.edit(inTwoPartitions("limit: 10, period: month, notify: [80%]", "limit: 1, window: 1d"))
		notices := s.listen()
		s.list(by("bob", 0))
		verdicts, decisions := s.list(by("ann", 8), by("bob", 1), by("eve", 1))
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
		withSellers(t, 0, func(t *testing.T, s *sellers) {
			s.edit(inTwoPartitions("limit: 10, period: month, block_for: 1h, scope: shared", "limit: 5, window: 1d"))
			s.list(by("bob", 1), by("bob", 1), by("bob", 1), by("bob", 1), by("bob", 1))
			verdicts, _ := s.list(c.list...)
			same(t, c.name, verdicts, c.want)
		})
	}
}

func TestSecondRefundOfAListFindsTheFullestPeriod(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.edit(posts("limit: 100, period: month"))
		s.ask("posts", "acme", `"cost":30,"billing_day":10`)
		s.ask("posts", "acme", `"cost":20,"billing_day":20`)
		s.edit(posts("limit: 100, period: month, report: true"))
		_, decisions := s.list(inPosts+`"action":"refund","cost":30`, inPosts+`"action":"refund","cost":5`)
		same(t, "used", decisions[1].Results[0].Used, 15)
	})
}
