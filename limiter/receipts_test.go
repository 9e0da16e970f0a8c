package limiter_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"weir/limiter"
	"weir/tests/kit/limitertest"
)

const edited = `
version: 1
mode: all
buckets:
  monthly: {limit: 1000, period: month, key: [params.org], report: true, refund_on: [4xx]}
  hourly:  {limit: 1000, window: 1h, key: [params.org], refund_on: [4xx], flags: {SMALL: 10, DAILY: {limit: 10, window: 1d}}}
routes:
  GET /orgs/:org/search: [{monthly: 1}, {hourly: 1}]
`

// refundOf returns the fields that undo a take.
func refundOf(take string, d limiter.Decision) string {
	var undo, receipts []string
	for _, r := range d.Refundable {
		undo = append(undo, r.Bucket)
		receipts = append(receipts, r.Receipt)
	}
	return fmt.Sprintf(`%s,"action":"refund","reserved_at":%q,"undo":["%s"],"receipts":["%s"]`,
		take, d.ReservedAt, strings.Join(undo, `","`), strings.Join(receipts, `","`))
}

func spentIn(t *testing.T, l *limiter.Limiter, take string) (spent []int64) {
	for _, r := range limitertest.DecideText(t, l, take+`,"action":"peek"`).Results {
		spent = append(spent, limitertest.Spent(r))
	}
	return spent
}

func TestRefundReturnsItsTakeAfterAnEdit(t *testing.T) {
	const take = searchOfAcme + `,"params":{"org":"acme"}`
	for name, c := range map[string]struct {
		from, to string
		override *limiter.Override
		want     string // after 101 takes and one refund, under the first policy
	}{
		"a higher cost":       {from: ": 1}", to: ": 100}", want: "[100 100]"},
		"a cost of 0":         {from: ": 1}", to: ": 0}", want: "[100 100]"},
		"a lower limit":       {from: "1000", to: "10", want: "[100 100]"},
		"a ban":               {from: "1000", to: "0", want: "[100 100]"},
		"another window":      {from: "1h", to: "2h", want: "[100 100]"},
		"off the route":       {from: ", {hourly: 1}", want: "[100 100]"},
		"no route":            {from: "search", to: "find", want: "[100 100]"},
		"no refund_on":        {from: ", refund_on: [4xx]", want: "[100 100]"},
		"another name":        {from: "hourly", to: "rate", want: "[100 101]"},
		"another key":         {from: "1h, key: [params.org]", to: "1h, key: []", want: "[100 101]"},
		"another period":      {from: "period: month", to: "period: day", want: "[101 100]"},
		"a smaller plan":      {override: &limiter.Override{Flags: []string{"SMALL"}}, want: "[100 100]"},
		"a plan's own window": {override: &limiter.Override{Flags: []string{"DAILY"}}, want: "[100 100]"},
		"a lower override":    {override: &limiter.Override{Limits: map[string]int64{"monthly": 10, "hourly": 10}}, want: "[100 100]"},
		"an override of 0":    {override: &limiter.Override{Limits: map[string]int64{"monthly": 0, "hourly": 0}}, want: "[100 100]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, edited), Names: []string{"a"}})
			l := s.Next()
			var d limiter.Decision
			for range 101 {
				d = limitertest.DecideText(t, l, take)
			}
			s.Edit(strings.ReplaceAll(edited, c.from, c.to))
			if c.override != nil {
				s.Set(*c.override)
			}
			if strings.Contains(name, "window") {
				s.Ask("hourly", "acme", `"action":"peek"`) // moves the count
			}
			limitertest.DecideText(t, l, refundOf(take, d))
			s.Edit(edited)
			s.Set(limiter.Override{Flags: []string{}})
			same(t, name, fmt.Sprint(spentIn(t, l, take)), c.want)
		})
	}
}

func TestRefundsAreExactWhileNodesHaveOtherCosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, edited)})
		for range 50 {
			limitertest.DecideText(t, s.Next(), searchOfAcme)
		}
		for _, l := range s.Limiters {
			l.SetPolicy(limitertest.Parse(t, strings.ReplaceAll(edited, ": 1}", ": 10}")))
			for range 10 {
				d := limitertest.DecideText(t, s.Next(), searchOfAcme)
				limitertest.DecideText(t, s.Next(), refundOf(searchOfAcme, d))
				same(t, "counts", fmt.Sprint(spentIn(t, l, searchOfAcme)), "[50 50]")
			}
		}
	})
}

func TestReceiptReturnsNothingToAnotherCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, edited, "n1")
		other := strings.Replace(searchOfAcme, "acme", "globex", 1)
		limitertest.DecideText(t, l, other)
		limitertest.DecideText(t, l, refundOf(other, limitertest.DecideText(t, l, searchOfAcme)))
		same(t, "counts", fmt.Sprint(spentIn(t, l, other), spentIn(t, l, searchOfAcme)), "[1 1] [1 1]")
	})
}

func TestReceiptCoversEachRouteOfAnOddPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, edited+"  GET /orgs/:org/*: [{monthly: 5}]", "n1")
		for _, c := range [][2]string{{"acme", "[5 1]"}, {"globex", "[5 6 2]"}} {
			take := `"method":"GET","path":"/orgs/` + c[0] + `/../acme/search"`
			limitertest.DecideText(t, l, take)
			limitertest.DecideText(t, l, refundOf(take, limitertest.DecideText(t, l, take)))
			same(t, take, fmt.Sprint(spentIn(t, l, take)), c[1])
		}
	})
}
