package limiter

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/records"
	"weir/leaky"
	"weir/policy"
	"weir/shard"
)

const plans = `
version: 1
buckets:
  monthly: {limit: 100, period: month, counts: cost, key: [params.org], flags: {PRO: 1000}, report: true, notify: [80%, 100%]}
  plain: {limit: 100, period: month, counts: cost, key: [params.org]}
  daily: {limit: 100, period: day, counts: cost, key: [params.org]}
  seats: {limit: 10, period: month, key: [params.org, caller], flags: {PRO: 20}, report: true}
  user: {limit: 2, window: 1h, flags: {PRO: 3}}
routes: {GET /: [user, monthly]}
`

// sellers are three nodes with the policy plans.
type sellers struct {
	*editors
	turn int
}

func withSellers(t *testing.T, capacity int64, f func(*testing.T, *sellers)) {
	synctest.Test(t, func(t *testing.T) {
		f(t, &sellers{editors: startLimiters(t, "", parse(t, plans), func() *shard.Room { return shard.NewRoom(capacity) })})
	})
}

func (s *sellers) next() *Limiter {
	s.turn++
	return s.limiters[s.turn%len(s.limiters)]
}

// decide asks the next node about the bucket of an organisation.
func (s *sellers) decide(bucket, org, fields string) Decision {
	s.t.Helper()
	var request policy.Request
	text := fmt.Sprintf(`{"buckets":[%q],"params":{"org":%q},"locale":"en-US"%s}`, bucket, org, strings.TrimSuffix(","+fields, ","))
	same(s.t, "error", json.Unmarshal([]byte(text), &request), nil)
	d, err := s.next().Decide(s.t.Context(), &request)
	same(s.t, "error", err, nil)
	return d
}

// ask is decide with a result such as "5/100 until 02-01 00:00".
func (s *sellers) ask(bucket, org, fields string) string {
	s.t.Helper()
	d := s.decide(bucket, org, fields)
	if len(d.Results) == 0 {
		return string(d.Reason)
	}
	r := d.Results[0]
	text := fmt.Sprintf("%d/%d until %s", spent(r), r.Limit, s.clock.Now().Add(r.ResetAfter).Round(time.Minute).UTC().Format("01-02 15:04"))
	return strings.TrimSpace(string(d.Reason) + " " + text)
}

func spent(r Result) int64 { return r.Limit - r.Remaining + r.Debt }

func (s *sellers) set(o Override) {
	s.t.Helper()
	if o.Subject == (Subject{}) {
		o.Subject = acme
	}
	_, err := s.next().SetOverrides(s.t.Context(), "anna", o)
	same(s.t, "error", err, nil)
}

func (s *sellers) usage(q UsageQuery) string {
	s.t.Helper()
	list, err := s.next().Usage(s.t.Context(), q)
	if err != nil {
		return err.Error()
	}
	var rows []string
	for i := range list.Len() {
		u, _ := list.At(i)
		rows = append(rows, fmt.Sprintf("%s %d/%d %s to %s", strings.TrimPrefix(fmt.Sprint(u.Key), "map"), u.Used, u.Limit, u.Starts.Format("01-02"), u.Ends.Format("01-02")))
	}
	if list.Unread > 0 {
		rows = append(rows, fmt.Sprint(list.Unread, " unread"))
	}
	return strings.Join(rows, "; ")
}

var ofMonthly, ofLastMonth = UsageQuery{Bucket: "monthly"}, UsageQuery{Bucket: "monthly", Previous: true}

func TestOverridesChooseTheLimit(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		limit := func(fields string) int64 { return s.decide("monthly", "acme", fields).Results[0].Limit }
		limits := func() string {
			return fmt.Sprint(limit(""), limit(`"caller":{"flags":["PRO"]}`), limit(`"limits":{"monthly":7}`))
		}
		same(t, "without overrides", limits(), "100 1000 7")
		s.set(Override{Name: "plan", Flags: []string{"PRO"}})
		same(t, "with a plan", limits(), "1000 1000 7")
		s.set(Override{Name: "plan", Flags: []string{}})
		same(t, "with no flags", limits(), "100 100 7")
		s.set(Override{Name: "a", Extra: amounts{"monthly": 10}, Until: s.clock.Now().Add(time.Hour)})
		s.set(Override{Name: "b", Extra: amounts{"monthly": 5}})
		same(t, "with extras", limits(), "115 115 22")
		s.set(Override{Name: "contract", Limits: amounts{"monthly": 500}})
		same(t, "with a limit", limits(), "515 515 515")
		s.clock.Advance(time.Hour)
		same(t, "after an end", limits(), "505 505 505")
		s.set(Override{Name: "b", Extra: amounts{"monthly": leaky.MaxPeriodLimit}})
		same(t, "beyond the highest limit", limit(""), leaky.MaxPeriodLimit)
		s.set(Override{Name: "contract", Limits: amounts{"monthly": 0}})
		same(t, "with a ban", s.ask("monthly", "acme", ""), "bucket 18/0 until 02-01 00:00")
		same(t, "of another organisation", s.ask("monthly", "beta", ""), "1/100 until 02-01 00:00")
		same(t, "of another bucket", s.ask("plain", "acme", ""), "1/100 until 02-01 00:00")
	})
}

func TestOverridesOfTwoSubjectsInOneKey(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		ann := Subject{Value: "ann"}
		limits := func(account string) string {
			caller := fmt.Sprintf(`"caller":{"account":%q,"ip":"10.0.0.1"}`, account)
			return fmt.Sprint(s.decide("seats", "acme", caller).Results[0].Limit, s.decide("user", "acme", caller).Results[0].Limit)
		}
		s.set(Override{Flags: []string{"PRO"}, Extra: amounts{"seats": 1}})
		same(t, "the organisation's plan", limits("ann")+", "+limits(""), "21 2, 21 2")
		s.clock.Advance(time.Second)
		s.set(Override{Subject: ann, Flags: []string{}, Extra: amounts{"seats": 2, "user": 4}})
		same(t, "the later plan, and both extras", limits("ann")+", "+limits("bob"), "13 6, 21 2")
		same(t, "accounts only", s.usage(UsageQuery{Bucket: "seats"}),
			"[account:ann credential:session org:acme] 2/13 01-01 to 02-01; [account:bob credential:session org:acme] 1/21 01-01 to 02-01")
	})
}

func TestBlockedParamSpendsNothing(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.set(Override{Name: BlockName, Blocked: true, Until: s.clock.Now().Add(time.Minute)})
		request := &policy.Request{Route: "GET /", Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "ann"}}
		d, _ := s.next().Decide(t.Context(), request)
		same(t, "refusal", fmt.Sprint(d.Reason, d.Headers[0]), "blocked{Retry-After 60}")
		s.clock.Advance(time.Minute)
		d, _ = s.next().Decide(t.Context(), request)
		same(t, "left afterwards", fmt.Sprint(d.Results[0].Remaining, d.Results[1].Remaining), "1 99")
	})
}

func TestReportedCustomerHasOneCountWhateverBillingDay(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.on("01-20")
		var calls sync.WaitGroup
		for day := range 32 {
			request := &policy.Request{Buckets: []string{"monthly"}, Params: policy.Params{"org": "racing"}, Cost: new(int64(10))}
			if day > 0 {
				request.BillingDay = new(int64(day))
			}
			l := s.next()
			calls.Go(func() { l.Decide(t.Context(), request) })
		}
		calls.Wait()
		racing := s.usage(ofMonthly)
		same(t, racing, strings.HasPrefix(racing, "[org:racing] 100/100 ") && !strings.Contains(racing, ";"), true)

		same(t, "a peek binds nobody", s.ask("monthly", "acme", `"action":"peek","billing_day":3`), "0/100 until 02-03 00:00")
		same(t, "the first take", s.ask("monthly", "acme", `"billing_day":15`), "1/100 until 02-15 00:00")
		same(t, "without a day", s.ask("monthly", "acme", ""), "2/100 until 02-15 00:00")
		s.on("02-16")
		same(t, "the day stays", s.ask("monthly", "acme", ""), "1/100 until 03-15 00:00")
		time.Sleep(time.Second)
		same(t, "a new day", s.ask("monthly", "acme", `"billing_day":1`), "2/100 until 03-15 00:00")
		s.on("03-15")
		same(t, "applies next", s.ask("monthly", "acme", ""), "1/100 until 04-01 00:00")
		q := UsageQuery{Bucket: "monthly", Subjects: []Subject{acme}}
		same(t, "running", s.usage(q), "[org:acme] 1/100 03-15 to 04-01")
		q.Previous = true
		same(t, "previous", s.usage(q), "[org:acme] 2/100 02-15 to 03-15")
	})
}

func TestCalendarOfAnOverrideAppliesWhenThePeriodEnds(t *testing.T) {
	for _, bucket := range []string{"monthly", "plain"} {
		withSellers(t, 0, func(t *testing.T, s *sellers) {
			s.on("01-20")
			same(t, "before", s.ask(bucket, "acme", `"cost":50`), "50/100 until 02-01 00:00")
			s.set(Override{BillingDay: 15})
			s.set(Override{Subject: Subject{Param: "org", Value: "new"}, BillingDay: 15})
			same(t, "running", s.ask(bucket, "acme", ""), "51/100 until 02-01 00:00")
			same(t, "without a count", s.ask(bucket, "new", `"billing_day":3`), "1/100 until 02-15 00:00")
			s.on("02-01")
			same(t, "next", s.ask(bucket, "acme", ""), "1/100 until 02-15 00:00")
			s.on("02-20")
			same(t, "after that", s.ask(bucket, "acme", ""), "1/100 until 03-15 00:00")
			s.set(Override{BillingDay: 25, Zone: "Asia/Tokyo"})
			same(t, "changed", s.ask(bucket, "acme", ""), "2/100 until 03-15 00:00")
			s.on("03-15")
			same(t, "in the zone", s.ask(bucket, "acme", ""), "1/100 until 03-24 15:00")
			s.next().RemoveOverride(t.Context(), "anna", acme, "")
			s.on("03-16")
			same(t, "removed", s.ask(bucket, "acme", ""), "2/100 until 03-24 15:00")
			s.on("03-25")
			same(t, "ordinary again", s.ask(bucket, "acme", ""), "1/100 until 04-01 00:00")
		})
	}
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.ask("daily", "acme", "")
		s.set(Override{Zone: "America/New_York"})
		same(t, "a running day", s.ask("daily", "acme", ""), "2/100 until 01-02 00:00")
		s.on("01-02")
		same(t, "the next", s.ask("daily", "acme", ""), "1/100 until 01-02 05:00")
	})
}

func TestReportingAndEditsKeepRunningCounts(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		reload := func(old, new string) {
			for _, l := range s.limiters {
				l.SetPolicy(parse(t, strings.Replace(plans, old, new, 1)))
			}
		}
		s.on("01-20")
		s.ask("plain", "acme", `"cost":45,"billing_day":15`)
		s.ask("plain", "beta", `"cost":30`)
		reload("plain: {", "plain: {report: true, ")
		same(t, "without its day", s.ask("plain", "acme", ""), "46/100 until 02-15 00:00")
		s.ask("plain", "beta", "")
		reload("plain: {", "plain: {report: true, starts: 25, ")
		same(t, "edited", s.usage(UsageQuery{Bucket: "plain"}), "[org:acme] 46/100 01-15 to 02-15; [org:beta] 31/100 01-01 to 01-25")
		s.on("01-25")
		same(t, "next", s.ask("plain", "beta", ""), "1/100 until 02-25 00:00")
		same(t, "previous", s.usage(UsageQuery{Bucket: "plain", Previous: true}), "[org:beta] 31/100 01-01 to 01-25")
		reload("cost, key: [params.org]}\n  daily", "cost, key: [params.team], report: true}\n  daily")
		same(t, "with another key", s.usage(UsageQuery{Bucket: "plain"}), "")
	})
}

func TestUsageListsTheRunningAndThePreviousPeriod(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.ask("monthly", "acme", `"cost":600,"limits":{"monthly":2000}`)
		same(t, "settled at once", s.ask("monthly", "acme", `"action":"charge","cost":0`), "600/2000 until 02-01 00:00")
		s.ask("monthly", "beta", `"cost":800,"caller":{"flags":["PRO"]}`)
		at := s.decide("monthly", "gamma", `"cost":79`).ReservedAt
		s.ask("monthly", "refused", `"cost":101`)
		s.ask("monthly", "peeked", `"action":"peek"`)
		const january = "[org:beta] 800/1000 01-01 to 02-01; [org:gamma] 79/100 01-01 to 02-01; [org:acme] 600/2000 01-01 to 02-01"
		same(t, "all", s.usage(ofMonthly), january)
		same(t, "above", s.usage(UsageQuery{Above: 80}), "[org:beta] 800/1000 01-01 to 02-01")
		same(t, "without a count", s.usage(UsageQuery{Subjects: []Subject{{Param: "org", Value: "new"}}}), "[org:new] 0/100 01-01 to 02-01")

		same(t, "a peek", s.ask("monthly", "acme", `"action":"peek"`), "600/2000 until 02-01 00:00")
		same(t, "a peek with no flags", s.ask("monthly", "beta", `"action":"peek","caller":{"flags":[]}`), "bucket 800/100 until 02-01 00:00")
		same(t, "an operator's take", s.ask("monthly", "acme", `"known":true,"cost":0`), "600/2000 until 02-01 00:00")
		same(t, "afterwards", s.usage(ofMonthly), january)

		s.on("02-01")
		s.set(Override{Extra: amounts{"monthly": 5}})
		s.ask("monthly", "gamma", `"action":"charge","cost":2,"reserved_at":"`+at+`"`)
		s.ask("monthly", "acme", "")
		same(t, "February", s.usage(ofMonthly), "[org:acme] 1/105 02-01 to 03-01")
		s.on("02-28")
		same(t, "January", s.usage(ofLastMonth), "[org:gamma] 81/100 01-01 to 02-01; [org:beta] 800/1000 01-01 to 02-01; [org:acme] 600/2000 01-01 to 02-01")
		s.on("03-01")
		same(t, "February, later", s.usage(ofLastMonth), "[org:acme] 1/105 02-01 to 03-01")
		s.on("04-05")
		same(t, "names", s.limiters[0].names.Len(), 0)

		for want, q := range map[string]UsageQuery{
			`bucket: unknown bucket "montly"; did you mean "monthly"?`:                         {Bucket: "montly"},
			`bucket: the bucket "plain" is not reported; that needs a period and report: true`: {Bucket: "plain"},
			`params.orgs: no reported bucket has it in its key; did you mean "params.org"?`:    {Subjects: []Subject{{Param: "orgs", Value: "a"}}},
		} {
			same(t, "error", s.usage(q), want)
		}
	})
}

func TestUsageKeepsOnlyTheFullestAndReadsTheRestLater(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		for i := range 20 {
			s.ask("monthly", fmt.Sprint("o", i), fmt.Sprint(`"cost":`, 1+i))
		}
		read := func(q UsageQuery) (list *UsageList, used []int64) {
			list, err := s.next().Usage(t.Context(), q)
			same(t, "error", err, nil)
			for i := range list.Len() {
				row, _ := list.At(i)
				used = append(used, row.Used)
			}
			return list, used
		}
		top, used := read(UsageQuery{Top: 3})
		same(t, "the fullest", fmt.Sprint(used, top.Omitted, top.Parts()), "[20 19 18] 17 [org]")
		s.ask("monthly", "o0", `"cost":50`)
		rest, used := read(UsageQuery{Except: top, Above: 15})
		same(t, "the others", fmt.Sprint(used, rest.Omitted), "[51 17 16 15] 0")
	})
}

func TestUsageSaysWhatItCouldNotRead(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		for i := range 30 {
			s.ask("monthly", fmt.Sprint(i), "")
		}
		time.Sleep(time.Second)
		s.network.Crash("b")
		s.network.Crash("c")
		list, err := s.limiters[0].Usage(t.Context(), ofMonthly)
		same(t, "error", err, nil)
		same(t, fmt.Sprint(list.Len(), " rows and ", list.Unread, " unread"), list.Unread > 0 && list.Len()+list.Unread == 30, true)
	})
}

func TestInventedNamesDisplaceNoCustomer(t *testing.T) {
	withSellers(t, 400, func(t *testing.T, s *sellers) {
		s.ask("monthly", "old", "")
		for i := range 399 {
			s.ask("monthly", fmt.Sprint(i), "")
			s.ask("monthly", fmt.Sprint(i), `"action":"reset"`)
		}
		s.set(Override{Flags: []string{"PRO"}})
		time.Sleep(time.Second)
		for _, org := range []string{"acme", "new"} {
			s.ask("monthly", org, "")
		}
		const listed = "[org:old] 1/100 01-01 to 02-01; [org:acme] 1/1000 01-01 to 02-01"
		same(t, "full", s.usage(UsageQuery{Above: 0.01})+fmt.Sprint(s.next().NamesAreFull()), listed+"true")
		same(t, "without a name", s.ask("monthly", "new", `"billing_day":9`), "2/100 until 02-01 00:00")
		purged, err := s.next().PurgeNames(t.Context())
		same(t, "purged", fmt.Sprint(purged, err, s.next().NamesAreFull()), "399 <nil> false")
	})
}

func TestChangingFlagsCauseFewWrites(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		writes := make(map[int64]bool) // by their times, because a name that moves in memory comes again
		s.limiters[0].cluster.Records().Watch(records.Names, func(batch []records.Record) {
			for _, r := range batch {
				writes[r.Change.At] = true
			}
		})
		s.limiters = s.limiters[:1]
		for i := range 100 {
			s.ask("monthly", "acme", fmt.Sprintf(`"limits":{"monthly":%d}`, 500+i))
			time.Sleep(200 * time.Millisecond)
		}
		synctest.Wait()
		same(t, "writes", len(writes), 4)
	})
}

func TestStandingsSayWhereLimitsComeFrom(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.on("01-20")
		s.ask("monthly", "acme", `"cost":1000,"billing_day":15,"caller":{"flags":["PRO"]}`)
		s.ask("plain", "acme", `"cost":100,"billing_day":15`)
		s.ask("seats", "acme", `"caller":{"account":"ann","credential":"bot"}`)
		s.set(Override{Name: "launch", Extra: amounts{"monthly": 250}, Until: s.clock.Now().Add(time.Hour)})
		describe := func(subject Subject) string {
			all, err := s.next().Standings(t.Context(), subject)
			var rows []string
			for _, x := range all {
				source, _ := json.Marshal(x.Source)
				rows = append(rows, fmt.Sprintf("%s %d/%d %s %v %t %s", x.Bucket, x.Used, x.Limit, x.Ends.Format("01-02"), x.RetryAfter, x.Assumed, source))
			}
			return strings.Join(append(rows, fmt.Sprint(err)), "\n")
		}
		const ordinary = `{"from":"policy","base":100,"extras":null}`
		same(t, "acme", describe(acme), `plain 100/100 02-15 2.2464e+06 true `+ordinary+`
monthly 1000/1250 02-15 0 false {"from":"flag","flag":"PRO","base":1000,"extras":[{"name":"launch","extra":250,"until":"2026-01-20T01:00:00Z"}]}
seats 1/10 02-01 0 false {"from":"policy","base":10,"extras":null}
daily 0/100 01-21 0 true `+ordinary+"\n<nil>")
		same(t, "ann", describe(Subject{Value: "ann"}), `seats 1/10 02-01 0 false {"from":"policy","base":10,"extras":null}
user 0/2 01-01 0 true {"from":"policy","base":2,"extras":null}
<nil>`)
		same(t, "found", fmt.Sprint(s.next().Customers("A", 5)), "[org=acme account ann]")
	})
}

func TestOneRequestReachesEachThreshold(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		var events []Event
		for _, l := range s.limiters {
			l.notified = func(e Event) { events = append(events, e) }
		}
		effects := func(fields string) string { return fmt.Sprint(s.decide("monthly", "acme", fields).Effects) }
		same(t, "below", effects(`"cost":79`), "[]")
		same(t, "peek and refusal", effects(`"action":"peek"`)+effects(`"cost":101`), "[][]")
		same(t, "reached", effects("")+effects(""), "[notify:monthly:80][]")
		same(t, "refund", effects(`"action":"refund","cost":20`), "[]")
		same(t, "both", effects(`"action":"charge","cost":50`), "[notify:monthly:80 notify:monthly:100]")
		s.set(Override{Extra: amounts{"monthly": 100}})
		same(t, "of a new limit", effects(`"cost":49`), "[notify:monthly:80]")
		text, _ := json.Marshal(events[2])
		same(t, "event", string(text), `{"bucket":"monthly","key":{"org":"acme"},"threshold":100,"used":111,"limit":100,"ends":"2026-02-01T00:00:00Z"}`)
		var firsts []int
		for _, e := range events {
			firsts = append(firsts, slices.IndexFunc(events, func(other Event) bool { return other.ID == e.ID }))
		}
		same(t, "IDs", fmt.Sprint(firsts), "[0 1 2 3]")
	})
}

func TestKnownCustomerAllocatesNothing(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.set(Override{Flags: []string{"PRO"}, BillingDay: 3, Extra: amounts{"monthly": 1}})
		s.ask("monthly", "acme", "")
		time.Sleep(time.Second)
		l, request := s.next(), &policy.Request{Buckets: []string{"monthly"}, Params: policy.Params{"org": "acme"}}
		var b Batch
		same(t, "allocations", testing.AllocsPerRun(100, func() {
			b.Reset()
			item := b.Add(request)
			l.plan(l.inForce.Load(), &b)
			same(t, "error", item.Err, nil)
			l.resolvePeriods(t.Context(), l.inForce.Load(), b.planned)
			l.recordName(item, &item.plan.Periods[0])
		}), 0)
	})
}
