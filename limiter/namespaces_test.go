package limiter_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster"
	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/foldertest"
	"weir/tests/kit/limitertest"
)

// applications is a cluster whose policy is a folder.
type applications struct{ *limitertest.Nodes }

func withFolder(t *testing.T, files foldertest.Files, test func(*testing.T, applications)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, applications{limitertest.StartNodes(t, limitertest.Config{Policy: files.Policy(t)})})
	})
}

// sameIn returns a folder in which default.yaml, shop.yaml and blog.yaml have the same fields.
func sameIn(fields string) foldertest.Files {
	text := "version: 1\n" + fields
	return foldertest.Files{"default": text, "shop": text, "blog": text}
}

// request returns a request of the account 1 with these fields of JSON.
func (a applications) request(namespace, fields string) *policy.Request {
	a.T.Helper()
	request := &policy.Request{Namespace: namespace}
	if err := json.Unmarshal([]byte(`{"caller":{"account":"1","ip":"192.0.2.1"},`+fields+"}"), request); err != nil {
		a.T.Fatal(err)
	}
	return request
}

func (a applications) decide(namespace, fields string) limiter.Decision {
	a.T.Helper()
	d, err := a.Next().Decide(a.T.Context(), a.request(namespace, fields))
	if err != nil {
		a.T.Fatal(err)
	}
	return d
}

// ask returns the error of a request, or else its summary.
func (a applications) ask(namespace, fields string) string {
	a.T.Helper()
	return summaryOf(a.Next().Decide(a.T.Context(), a.request(namespace, fields)))
}

// operate is ask for an operation.
func (a applications) operate(namespace, operation, action string) string {
	request := policy.OperationRequest{Namespace: namespace, Action: action, Subject: policy.Subject{Account: "1"}}
	return summaryOf(a.Next().Operate(a.T.Context(), operation, &request))
}

// check takes from a limit that the call brings along, and returns whether that was allowed.
func (a applications) check(namespace string, limit policy.Limit) bool {
	a.T.Helper()
	c := limiter.Checks{Namespace: namespace, Limits: []policy.Limit{limit}}
	if err := a.Next().Check(a.T.Context(), &c); err != nil {
		a.T.Fatal(err)
	}
	return c.Allowed()
}

// summaryOf returns an error, or the reason of a refusal and what each bucket has spent, as in "bucket user=2/2".
func summaryOf(d limiter.Decision, err error) string {
	if err != nil {
		return err.Error()
	}
	words := []string{string(d.Reason)}
	for _, r := range d.Results {
		words = append(words, fmt.Sprintf("%s=%d/%d", r.Bucket, limitertest.Spent(r), r.Limit))
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

const getRoot = `"route":"GET /"`

func TestEachKindOfBucketCountsInItsNamespace(t *testing.T) {
	for _, kind := range []string{
		"window: 1h", "window: 1h, block_for: 1d", "window: 1h, key: []", "window: 1h, key: [ip]", "window: 1h, key: [route]",
		"period: month", "period: month, report: true", "fixed: 1h", "rolling: 1h", "hold: 1h",
	} {
		files := sameIn("buckets: {user: {limit: 1, " + kind + "}}\nroutes: {GET /: [user]}")
		withFolder(t, files, func(t *testing.T, a applications) {
			for _, namespace := range []string{"shop", "", "blog"} {
				same(t, kind+" in "+namespace, a.ask(namespace, getRoot), "user=1/1")
				same(t, kind+" again in "+namespace, a.decide(namespace, getRoot).Status, 429)
			}
		})
	}
}

func TestGlobalAndOperationsCountInTheirNamespace(t *testing.T) {
	files := sameIn(`global: {limit: 5, window: 1h}
routes: {GET /: [user]}
buckets: {user: {limit: 9, window: 1h}}
allowances:
  login: {tries: {kind: lockout, key: account, limit: 2, window: 1h, cleared_by_succeed: true}}
  send: {pause: {kind: "cooldown:mail", key: account, window: 1h}}
  resend: {pause: {kind: "cooldown:mail", key: account, window: 1h}}
`)
	withFolder(t, files, func(t *testing.T, a applications) {
		for _, namespace := range []string{"shop", "", "blog"} {
			same(t, "the route in "+namespace, a.ask(namespace, getRoot), "global=1/5 user=1/9")
			same(t, "a failed login in "+namespace, a.operate(namespace, "login", "fail"), "login/tries=1/2")
			same(t, "a mail in "+namespace, a.operate(namespace, "send", "take"), "send/pause=1/1")
			same(t, "its shared counter in "+namespace, a.operate(namespace, "resend", "take"), "bucket resend/pause=1/1")
		}
		a.operate("blog", "login", "succeed")
		same(t, "the shop's login after a success in the blog", a.operate("shop", "login", "peek"), "login/tries=1/2")
		same(t, "the blog's login", a.operate("blog", "login", "peek"), "login/tries=0/2")
		same(t, "an operator's view", a.operate("", "shop/login", "peek"), "shop/login/tries=1/2")
	})
}

func TestNoValueOfACallerReachesTheBucketOfAnotherNamespace(t *testing.T) {
	files := foldertest.Files{
		"default": "version: 1\nbuckets: {'shop::name': {limit: 1, window: 1h}, 'a::name': {limit: 1, window: 1h}}",
		"shop":    "version: 1\nbuckets: {user: {limit: 1, window: 1h}, 'a::name': {limit: 1, window: 1h}}",
	}
	withFolder(t, files, func(t *testing.T, a applications) {
		for _, c := range []struct{ namespace, bucket, name string }{
			{"shop", "user", ""},
			{"shop", "a::name", "x"},
			{"", "a::name", "x"},
			{"", "shop::name", "/user"},
			{"", "shop::name", "/a:x"},
		} {
			fields := fmt.Sprintf(`"buckets":[%q],"params":{"name":%q}`, c.bucket, c.name)
			same(t, fmt.Sprint(c), a.ask(c.namespace, fields), c.bucket+"=1/1")
		}
	})
}

func TestKeysOfChecksBelongToTheirNamespace(t *testing.T) {
	for _, limit := range []policy.Limit{
		{Window: "1h"}, {Window: "1h", BlockFor: "1d"}, {Period: "day"}, {Fixed: "1h"}, {Rolling: "1h"}, {Hold: "1h"},
	} {
		withFolder(t, sameIn(""), func(t *testing.T, a applications) {
			limit.Limit = 1
			limit.Cost = 1
			for _, c := range []struct{ namespace, group, key string }{
				{"shop", "", "k"}, {"blog", "", "k"}, {"", "", "k"}, {"shop", "g", "k"}, {"blog", "g", "k"}, {"", "g", "k"},
				{"", "", "shop/k"}, {"", "", "shop\x00k"}, {"", "shop", "k"}, {"", "shop/", "k"}, {"", "shop/g", "k"},
			} {
				limit.Group = c.group
				limit.Key = c.key
				same(t, fmt.Sprintf("%+v in %q", limit, c.namespace), a.check(c.namespace, limit), true)
				same(t, fmt.Sprintf("%+v again in %q", limit, c.namespace), a.check(c.namespace, limit), false)
			}
		})
	}
}

func TestPauseOfAKeyStaysInItsNamespace(t *testing.T) {
	withFolder(t, sameIn(""), func(t *testing.T, a applications) {
		limit := policy.Limit{Key: "provider", Limit: 10, Window: "1h", Cost: 1}
		act := func(namespace, action string, limit policy.Limit) int64 {
			c := limiter.Checks{Namespace: namespace, Limits: []policy.Limit{limit}}
			c.Action, _ = policy.ParseAction(action)
			if err := a.Next().Check(t.Context(), &c); err != nil {
				t.Fatal(err)
			}
			return c.Result(0).Remaining
		}
		pause := limit
		pause.Cost = 0
		pause.Pause = "10m"
		act("shop", "charge", pause)
		same(t, "a take in the shop", a.check("shop", limit), false)
		same(t, "a refund in the shop", act("shop", "refund", limit), 0)
		for _, namespace := range []string{"blog", ""} {
			same(t, "a take in "+namespace, act(namespace, "take", limit), 9)
			same(t, "a refund in "+namespace, act(namespace, "refund", limit), 10) // a closed gate would ignore it
		}
	})
}

func TestReceiptAndHoldOfOneNamespaceSettleNothingInAnother(t *testing.T) {
	files := sameIn("buckets: {user: {limit: 9, window: 1h, refund_on: [5xx]}, busy: {limit: 1, hold: 1h}}\n" +
		"routes: {GET /: [user], GET /busy: [busy]}")
	withFolder(t, files, func(t *testing.T, a applications) {
		receipt := a.decide("shop", getRoot).Refundable[0]
		a.decide("blog", getRoot)
		undo := fmt.Sprintf(getRoot+`,"action":"refund","undo":[%q],"receipts":[%q]`, receipt.Bucket, receipt.Receipt)
		a.decide("blog", undo)
		same(t, "the blog's count", a.ask("blog", getRoot+`,"action":"peek"`), "user=1/9")
		same(t, "the shop's count", a.ask("shop", getRoot+`,"action":"peek"`), "user=1/9")
		same(t, "the shop's receipt in the shop", a.ask("shop", undo), "user=0/9")

		const busy = `"route":"GET /busy"`
		release := fmt.Sprintf(busy+`,"action":"release","hold":%q`, a.decide("shop", busy).Hold)
		a.decide("blog", busy)
		a.ask("blog", release)
		same(t, "the blog's slot", a.decide("blog", busy).Status, 429)
		same(t, "the shop's slot", a.decide("shop", busy).Status, 429)
		a.decide("shop", release)
		same(t, "the shop's slot after its release", a.decide("shop", busy).Status, 0)
	})
}

// sharing has two applications that share a quota.
var sharing = foldertest.Files{
	"default": `version: 1
buckets:
  monthly: {limit: 10, period: month, key: [account], report: true, notify: [20%], flags: {BIG: 1000}}
  private: {limit: 10, window: 1h}
`,
	"shop": `version: 1
shared_buckets: [monthly]
buckets: {user: {limit: 5, window: 1h, flags: {PRO: 50}}}
routes: {GET /: [user, monthly]}
allowances: {login: {tries: {kind: quota, key: account, limit: 2, window: 1h}}}
`,
	"blog": `version: 1
shared_buckets: [monthly]
buckets: {user: {limit: 7, window: 1h, flags: {GOLD: 70}}}
routes: {GET /: [user, monthly]}
`,
}

func TestSharedBucketHasOneCountAndOneName(t *testing.T) {
	withFolder(t, sharing, func(t *testing.T, a applications) {
		same(t, "in the shop", a.ask("shop", getRoot), "user=1/5 monthly=1/10")
		same(t, "in the blog", a.ask("blog", getRoot), "user=1/7 monthly=2/10")
		same(t, "for an operator", a.ask("", `"buckets":["shop/user","monthly"],"action":"peek"`), "shop/user=1/5 monthly=2/10")
		same(t, "usage", a.Usage(ofMonthly), "[account:1] 2/10 01-01 to 02-01")
	})
}

func TestNamespaceReachesOnlyItsOwnAndItsSharedBuckets(t *testing.T) {
	withFolder(t, sharing, func(t *testing.T, a applications) {
		for _, name := range []string{"blog/user", "shop/user", "private"} {
			unknown := fmt.Sprintf(": unknown bucket %q", name)
			same(t, "buckets", a.ask("shop", `"buckets":["`+name+`"]`), "buckets"+unknown)
			same(t, "limits", a.ask("shop", getRoot+`,"limits":{"`+name+`":1}`), "limits."+name+unknown)
			same(t, "undo", a.ask("shop", getRoot+`,"action":"refund","undo":["`+name+`"]`), "undo"+unknown)
		}
		same(t, "an operation", a.operate("blog", "shop/login", "take"), `operation: the policy has no operation "shop/login"`)
		same(t, "its own names", a.ask("shop", getRoot+`,"limits":{"user":99}`), "user=1/99 monthly=1/10")
		same(t, "two namespaces for an operator", a.ask("", `"buckets":["shop/user","blog/user"]`),
			"buckets: these are buckets of both shop and blog; send one request for each namespace")
	})
}

func TestOnlyAnOperatorResetsASharedBucket(t *testing.T) {
	const refusal = `buckets: the bucket "team" is shared, so only an operator can reset it, without a namespace; ` +
		"name the other buckets to reset"
	files := foldertest.Files{
		"default": "version: 1\nbuckets: {team: {limit: 9, window: 1h}, trial: {limit: 9, window: 1h, enforce: false}}",
		"shop": "version: 1\nshared_buckets: [team, trial]\nbuckets: {user: {limit: 9, window: 1h}}\n" +
			"routes: {GET /: [user, team], GET /trial: [user, trial]}",
	}
	withFolder(t, files, func(t *testing.T, a applications) {
		a.decide("shop", getRoot)
		same(t, "by its route", a.ask("shop", getRoot+`,"action":"reset"`), refusal)
		same(t, "by its name", a.ask("shop", `"buckets":["team"],"action":"reset"`), refusal)
		same(t, "afterwards", a.ask("shop", getRoot+`,"action":"peek"`), "user=1/9 team=1/9")
		same(t, "its own bucket", a.ask("shop", `"buckets":["user"],"action":"reset"`), "user=0/9")
		same(t, "an operator", a.ask("", `"buckets":["team"],"action":"reset"`), "team=0/9")

		a.decide("shop", `"route":"GET /trial"`)
		same(t, "beside a bucket in shadow mode", a.ask("shop", `"route":"GET /trial","action":"reset"`), "user=0/9")
		same(t, "that bucket", a.ask("shop", `"buckets":["trial"],"action":"peek"`), "trial=1/9")
	})
}

func TestFileSkipsAPlanThatIsMeantForAnother(t *testing.T) {
	withFolder(t, sharing, func(t *testing.T, a applications) {
		limits := func(flags string) string {
			peek := getRoot + `,"action":"peek","caller":{"account":"1","flags":[` + flags + `]}`
			return a.ask("shop", peek) + ", " + a.ask("blog", peek)
		}
		set := func(name string, flags ...string) {
			a.Clock.Advance(time.Second)
			a.Set(limiter.Override{Subject: limiter.Subject{Value: "1"}, Name: name, Flags: flags})
		}
		set("blog", "GOLD")
		same(t, "the request's plan", limits(`"PRO"`), "user=0/50 monthly=0/10, user=0/70 monthly=0/10")
		set("shop", "PRO")
		set("quota", "BIG")
		same(t, "a plan for each file", limits(""), "user=0/50 monthly=0/1000, user=0/70 monthly=0/1000")
		set("downgrade", []string{}...)
		same(t, "a plan without flags", limits(`"PRO"`), "user=0/5 monthly=0/10, user=0/7 monthly=0/10")
	})
}

func TestPlanEndsWithThePeriodOfTheFileThatItIsMeantFor(t *testing.T) {
	files := foldertest.Files{
		"default": "version: 1",
		"shop":    "version: 1\nbuckets: {quota: {limit: 5, period: month, key: [account], flags: {PRO: 50}}}",
		"blog":    "version: 1\nbuckets: {quota: {limit: 7, period: day, key: [account], flags: {GOLD: 70}}}",
	}
	withFolder(t, files, func(t *testing.T, a applications) {
		endOf := func(flags ...string) string {
			account := limiter.Subject{Value: fmt.Sprint(flags)}
			o := limiter.Override{Subject: account, Flags: flags, Until: limiter.PeriodEnd()}
			if _, err := a.Next().SetOverrides(t.Context(), "anna", o); err != nil {
				return "refused"
			}
			return a.Next().Overrides(account)[0].Until.UTC().Format(time.DateOnly)
		}
		same(t, "the shop's plan", endOf("PRO"), "2026-02-01")
		same(t, "the blog's plan", endOf("GOLD"), "2026-01-02")
		same(t, "a plan for both", endOf("PRO", "GOLD"), "refused")
		same(t, "a plan without flags", endOf([]string{}...), "refused")
	})
}

func TestOverridesAndBlocksBelongToTheCluster(t *testing.T) {
	withFolder(t, sharing, func(t *testing.T, a applications) {
		account := limiter.Subject{Value: "1"}
		a.Set(limiter.Override{Subject: account, Limits: amounts{"shop/user": 40, "monthly": 20}})
		same(t, "the shop", a.ask("shop", getRoot), "user=1/40 monthly=1/20")
		same(t, "the blog", a.ask("blog", getRoot), "user=1/7 monthly=2/20")
		e := a.Next().Engine()
		caller, _ := e.Policy().Caller(e.Keys, &policy.Caller{Account: "1"})
		if _, err := e.Cluster.Block(t.Context(), cluster.Block{Caller: caller, Rest: time.Hour}); err != nil {
			t.Fatal(err)
		}
		same(t, "a block", a.ask("shop", getRoot)+" "+a.ask("blog", getRoot), "blocked blocked")
	})
}

func TestSettingsApplyOnlyToTheirNamespace(t *testing.T) {
	const limits = "version: 1\nbuckets: {user: {limit: 0, window: 1h}}\nroutes: {GET /a: [user]}\n"
	outcome := func(a applications, namespace, fields string) string {
		d, err := a.Next().Decide(a.T.Context(), a.request(namespace, fields))
		if err != nil {
			return "error"
		}
		hasFields := strings.Contains(fmt.Sprint(d.Headers), "RateLimit-Policy")
		return fmt.Sprint(d.Status, hasFields)
	}
	const route = `"route":"GET /a"`
	for _, c := range []struct{ setting, fields, with, without string }{
		{"test_mode: true", route, "0 false", "429 false"},
		{"switches: {disable_rate_limits: true}", route, "0 false", "429 false"},
		{"bypass_flag: STAFF", route + `,"caller":{"account":"1","flags":["STAFF"]}`, "0 false", "429 false"},
		{"client_ip: {exempt: [192.0.2.0/24]}", route, "0 false", "429 false"},
		{"client_ip: {required: true}", route + `,"caller":{"ip":""}`, "403 false", "429 false"},
		{"credentials: [api_key]", route + `,"caller":{"credential":"api_key"}`, "429 false", "error"},
		{"strip_prefixes: [/shop]", `"method":"GET","path":"/shop/a"`, "429 false", "error"},
		{"response: {refusal: {status: 503}}", route, "503 false", "429 false"},
		{"ratelimit_headers: draft-10", route, "429 true", "429 false"},
	} {
		plain := foldertest.Files{"default": limits, "shop": limits, "blog": limits}
		for _, owner := range []string{"default", "shop"} {
			withFolder(t, plain.With(owner, limits+c.setting), func(t *testing.T, a applications) {
				for namespace := range plain {
					want := c.without
					if namespace == owner {
						want = c.with
					}
					same(t, fmt.Sprintf("%s of %s in %s", c.setting, owner, namespace), outcome(a, namespace, c.fields), want)
				}
			})
		}
	}
}

func TestRequestsOfOneBatchFollowTheirOwnOnUnreachable(t *testing.T) {
	const limits = "version: 1\nbuckets: {user: {limit: 5, window: 1h}}\nroutes: {GET /: [user]}\n"
	files := foldertest.Files{"default": limits, "shop": limits + "on_unreachable: deny", "blog": limits + "on_unreachable: allow"}
	withFolder(t, files, func(t *testing.T, a applications) {
		l := a.Limiters[0]
		var probe limiter.Batch
		account := ""
		for i := 0; account == ""; i++ {
			probe.Reset()
			item := probe.Add(a.request("", fmt.Sprintf(getRoot+`,"action":"peek","caller":{"account":"%d"}`, i)))
			if l.DecideBatch(t.Context(), &probe); l.FirstOwner(item) == "b" {
				account = fmt.Sprint(i)
			}
		}
		a.Network.Isolate("b")
		var batch limiter.Batch
		for _, namespace := range []string{"shop", "blog", "", "shop"} {
			batch.Add(a.request(namespace, getRoot+`,"caller":{"account":"`+account+`"}`))
		}
		l.DecideBatch(t.Context(), &batch)
		var got []string
		for _, item := range batch.Items() {
			got = append(got, summaryOf(item.Decision, item.Err))
		}
		same(t, "the decisions", strings.Join(got, ", "), "unreachable, , user=1/5, unreachable")
	})
}

func TestAnswersUseTheNamesOfTheFileAndNoticesThoseOfOperators(t *testing.T) {
	files := foldertest.Files{"default": "version: 1", "shop": `version: 1
ratelimit_headers: draft-10
buckets: {quota: {limit: 2, period: month, key: [account], report: true, notify: [50%], refund_on: [5xx]}}
routes: {GET /: [quota]}
response: {refusal: {body: {exceeded: "{bucket}"}}}
`}
	withFolder(t, files, func(t *testing.T, a applications) {
		var noticed []string
		a.Notify = func(e limiter.Event) { noticed = append(noticed, e.Bucket) }
		for range 3 {
			d := a.decide("shop", getRoot)
			if answer := string(d.AppendJSON(nil)); strings.Contains(answer, "shop") || !strings.Contains(answer, `"bucket":"quota"`) {
				t.Errorf("the answer is %s", answer)
			}
		}
		same(t, "the notices", fmt.Sprint(noticed), "[shop/quota]")
	})
}

func TestEmbeddingProgramGetsAnErrorForANamespaceThatIsMissing(t *testing.T) {
	withFolder(t, sharing.With("wiki", foldertest.Broken), func(t *testing.T, a applications) {
		l := a.Next()
		errorsIn := func(namespace string) []error {
			_, decided := l.Decide(t.Context(), a.request(namespace, getRoot))
			_, named := l.Decide(t.Context(), a.request(namespace, `"buckets":["monthly"]`))
			operation := policy.OperationRequest{Namespace: namespace}
			_, operated := l.Operate(t.Context(), "login", &operation)
			checks := &limiter.Checks{Namespace: namespace, Limits: []policy.Limit{policy.NewLimit("k", 1, "1s")}}
			ofArrays := make([]error, 2)
			l.OperateAll(t.Context(), "login", []policy.OperationRequest{operation}, ofArrays[:1])
			l.CheckAll(t.Context(), []*limiter.Checks{checks}, ofArrays[1:])
			return append(ofArrays, decided, named, operated, l.Check(t.Context(), checks))
		}
		for i, err := range errorsIn("typo") {
			_, isMistake := errors.AsType[*policy.FieldError](err)
			same(t, fmt.Sprint("the error ", i), fmt.Sprint(isMistake, err), `true namespace: unknown namespace "typo"`)
		}
		for i, err := range errorsIn("wiki") {
			same(t, fmt.Sprint("the error ", i, " is ErrUnavailable"), errors.Is(err, policy.ErrUnavailable), true)
		}
		same(t, "no namespace", a.ask("", getRoot), policy.ErrNoNamespace.Error())
		same(t, "no namespace for an operation", a.operate("", "login", "take"), policy.ErrNoNamespace.Error())
	})
}
