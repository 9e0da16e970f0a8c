package customers_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/records/history"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/tests/kit/limitertest"
)

// correctedKinds has a bucket of each kind, with a key of each sort.
var correctedKinds = []struct{ name, fields string }{
	{"rate", "window: 1h, counts: cost, key: [params.org]"},
	{"paced", "window: 1h, counts: cost, key: [params.org], flags: {PRO: {limit: 1000, window: 2h}}"},
	{"lined", "window: 1h, wait: 1m, counts: cost, key: [params.org]"},
	{"reported", "period: month, counts: cost, key: [params.org], flags: {PRO: 1000}, report: true"},
	{"seats", "period: month, counts: cost, key: [params.org, caller], report: true"},
	{"plain", "period: month, counts: cost, key: [params.org], flags: {PRO: 1000}"},
	{"zoned", "period: day, zone: Europe/Berlin, counts: cost, key: [params.org]"},
	{"fixed", "fixed: 1h, counts: cost, key: [params.org], block_for: 2h"},
	{"rolling", "rolling: 1h, counts: cost, key: [account]"},
	{"slots", "hold: 1h, key: [params.org]"},
	{"user", "window: 1h, counts: cost"},
}

// correctedCustomer sends all its requests with the same plan and billing day.
type correctedCustomer struct {
	name  string // of the organisation, and of its account
	flags []string
	day   int
}

func (c correctedCustomer) fields(more string) string {
	flags := strings.ReplaceAll(fmt.Sprintf("%q", c.flags), " ", ",")
	return fmt.Sprintf(`"caller":{"account":%q,"flags":%s},"billing_day":%d,%s`, c.name, flags, c.day, more)
}

// peekAll returns what the customers' own peeks find in all buckets, and in the global one.
func peekAll(n *limitertest.Nodes, all []correctedCustomer) map[string]int64 {
	used := make(map[string]int64)
	for _, c := range all {
		for _, kind := range correctedKinds {
			results := n.Decide(kind.name, c.name, c.fields(`"action":"peek"`)).Results
			used[c.name+" "+kind.name] = limitertest.Spent(results[len(results)-1])
			if len(results) > 1 {
				used[c.name+" global"] = limitertest.Spent(results[0])
			}
		}
	}
	return used
}

func shownCount(n *limitertest.Nodes, name, bucket string) customers.Correction {
	q := limiter.Question{Subjects: []limiter.Subject{limitertest.Org(name), {Value: name}}, Bucket: bucket}
	found, err := n.Next().Examine(n.T.Context(), q)
	if err != nil {
		n.T.Fatal(err)
	}
	return customers.Correction{Bucket: bucket, Key: found.Limits[0].Key, Ends: found.Limits[0].Ends.Format(time.RFC3339)}
}

func TestACorrectionReportsWhatPeeksFindAndChangesNoOtherCount(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { correctAtRandom(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func correctAtRandom(t *testing.T, random *rand.Rand) {
	rules := "version: 1\n" + []string{"", "global: {limit: 1000, window: 1h}\n"}[random.IntN(2)] + "buckets:\n"
	for _, kind := range correctedKinds {
		rules += fmt.Sprintf("  %s: {limit: 100, %s}\n", kind.name, kind.fields)
	}
	n := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, rules), Replicas: 1})
	var all []correctedCustomer
	for _, name := range []string{"acme", "globex"} {
		all = append(all, correctedCustomer{name, [][]string{{}, {"PRO"}}[random.IntN(2)], 1 + random.IntN(31)})
	}
	for range 20 {
		c := all[random.IntN(len(all))]
		bucket := correctedKinds[random.IntN(len(correctedKinds))].name
		for _, each := range all {
			n.Decide(bucket, each.name, each.fields(fmt.Sprintf(`"cost":%d`, 1+random.IntN(30))))
		}
		want := peekAll(n, all)
		before := want[c.name+" "+bucket]

		isBanned := random.IntN(3) == 0
		subject := limitertest.Org(c.name)
		if bucket == "rolling" || bucket == "user" {
			subject.Param = ""
		}
		if isBanned {
			n.Set(limiter.Override{Subject: subject, Name: "ban", Limits: amounts{bucket: 0}})
		}
		correction := shownCount(n, c.name, bucket)
		correction.Action, correction.Flags = "reset", c.flags
		after := int64(0)
		if bucket != "slots" && random.IntN(3) > 0 {
			correction.Action, correction.Units = "refund", new(1+random.Int64N(20))
			after = max(before-*correction.Units, 0)
		}
		got, err := n.Next().CustomerService().Correct(t.Context(), correction, history.Origin{Support: true})
		if isBanned {
			if _, _, err := n.Next().RemoveOverride(t.Context(), "", subject, "ban"); err != nil {
				t.Fatal(err)
			}
		}

		what := fmt.Sprintf("%s in %s for %v, banned: %v", correction.Action, bucket, c, isBanned)
		same(t, what, fmt.Sprint(got.Before, got.After, err), fmt.Sprint(before, after, nil))
		want[c.name+" "+bucket] = after
		if found := peekAll(n, all); !maps.Equal(found, want) {
			t.Fatalf("%s: peeks find\n%v, want\n%v", what, found, want)
		}
	}
}

func TestARefundInThePreviousPeriodLeavesTheRunningOne(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, n *limitertest.Nodes) {
		n.Decide("monthly", "acme", `"cost":70`)
		refund := shownCount(n, "acme", "monthly")
		refund.Action, refund.Units = "refund", new(int64(30))
		n.On("02-10")
		n.Decide("monthly", "acme", `"cost":5`)
		running, previous := n.Usage(ofMonthly), n.Usage(ofLastMonth)
		got, err := n.Next().CustomerService().Correct(t.Context(), refund, history.Origin{})
		same(t, "the outcome", fmt.Sprint(got.Before, got.After, err), "70 40 <nil>")
		n.On("02-27")
		same(t, "the running period", n.Usage(ofMonthly), running)
		same(t, "the previous period", n.Usage(ofLastMonth), strings.Replace(previous, "70", "40", 1))
	})
}

func TestACorrectionFailsIfTheHolderIsSilent(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, n *limitertest.Nodes) {
		n.Decide("daily", "acme", `"cost":70`)
		reset := shownCount(n, "acme", "daily")
		reset.Action = "reset"
		for _, c := range n.Clusters {
			n.Network.Isolate(c.Self())
		}
		failed := 0
		for _, l := range n.Limiters {
			if _, err := l.CustomerService().Correct(t.Context(), reset, history.Origin{}); errors.Is(err, customers.ErrUnread) {
				failed++
			}
		}
		same(t, "nodes that cannot reach the holder", failed, 2)
	})
}
