package api

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weir/limiter"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const noticePolicy = `version: 1
mode: all
buckets:
  monthly: {limit: 200, period: month, key: [params.org], report: true, notify: [50%, 80%, 100%]}
  closed: {limit: 1, period: day, key: []}
routes:
  GET /open: [monthly]
  GET /closed: [monthly, closed]
response: {headers: {Near: "{monthly.near}"}}
`

func noticeRequest(route, org string) string {
	return fmt.Sprintf(`{"route":"GET /%s","params":{"org":%q},"caller":{"account":"ann"}}`, route, org)
}

// webhookReceiver accepts webhooks, unless it is down or hangs.
type webhookReceiver struct {
	url     string
	down    atomic.Bool  // it closes connections without an answer
	hanging sync.RWMutex // requests wait while a test holds it

	mu       sync.Mutex
	accepted map[string]webhookRequest // by ID
	revoked  []byte                    // a key whose requests it does not answer
}

type webhookRequest struct {
	header http.Header
	body   string
}

// signature returns the header Webhook-Signature that the request has if it is signed with key.
func (w webhookRequest) signature(key []byte) string {
	mac := hmac.New(sha256.New, key)
	io.WriteString(mac, w.header.Get("Webhook-Id")+"."+w.header.Get("Webhook-Timestamp")+"."+w.body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

func startWebhookReceiver(t *testing.T) *webhookReceiver {
	r := &webhookReceiver{accepted: make(map[string]webhookRequest)}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.hanging.RLock()
		defer r.hanging.RUnlock()
		if r.down.Load() {
			panic(http.ErrAbortHandler)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		got := webhookRequest{req.Header, string(body)}
		if req.Header.Get("Webhook-Signature") == got.signature(r.revoked) {
			panic(http.ErrAbortHandler)
		}
		r.accepted[req.Header.Get("Webhook-Id")] = got
	}))
	t.Cleanup(server.Close)
	r.url = server.URL + "/hooks/T0KEN"
	return r
}

func (r *webhookReceiver) revoke(key []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.revoked = key
}

func (r *webhookReceiver) requests() map[string]webhookRequest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.accepted)
}

func awaitWebhooks(c *nodetest.Cluster) {
	for _, n := range c.Nodes {
		nodetest.Eventually(c.T, "the queue is empty", func() bool { return n.WebhookStats().Queued == 0 })
	}
}

// The receiver accepts nothing until all callers have their answers, so no decision can have waited for it.
func TestEachThresholdGivesOneEventAmongConcurrentCallers(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for _, trouble := range []string{"hangs", "is down"} {
		t.Run("the receiver "+trouble, func(t *testing.T) {
			t.Parallel()
			r := startWebhookReceiver(t)
			c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, noticePolicy), testclock.New(), func(c *daemon.Config) { c.Webhook = r.url })
			c.Decide(noticeRequest("closed", "other")) // from now on that route refuses, and undoes its takes
			r.down.Store(trouble == "is down")
			if trouble == "hangs" {
				r.hanging.Lock()
			}

			var callers sync.WaitGroup
			var answers [200][2]string
			for i := range answers {
				callers.Go(func() {
					answers[i][0] = c.Decide(noticeRequest("open", "acme"))
					answers[i][1] = c.Decide(noticeRequest([]string{"open", "closed"}[i%2], "mixed"))
				})
			}
			callers.Wait()
			c.DecideMany(100, noticeRequest("open", "mixed")) // the other half of its limit
			var effects []string
			for _, a := range answers {
				d := nodetest.Parse[nodetest.Decision](t, a[0])
				same(t, "allowed", d.Allowed, true)
				effects = append(effects, d.Effects...)
			}
			slices.Sort(effects)
			same(t, "the effects of acme", strings.Join(effects, " "), "notify:monthly:100 notify:monthly:50 notify:monthly:80")
			for _, n := range c.Nodes {
				if stats := n.WebhookStats(); stats.Delivered > 0 || stats.Dropped > 0 {
					t.Errorf("before the receiver is back: %+v", stats)
				}
			}

			r.down.Store(false)
			if trouble == "hangs" {
				r.hanging.Unlock()
			}
			awaitWebhooks(c)
			var events []string // one for each ID
			for _, req := range r.requests() {
				e := nodetest.Parse[struct {
					Type, Timestamp, Text string
					limiter.Event
				}](t, req.body)
				events = append(events, fmt.Sprint(e.Key["org"], " ", e.Threshold, "%"))
				if e.Used < int64(2*e.Threshold) && e.Threshold < 100 { // any request from the threshold on can win its mark
					t.Errorf("an early notice: %s", req.body)
				}
			}
			slices.Sort(events)
			same(t, "the events", strings.Join(events, ", "), "acme 100%, acme 50%, acme 80%, mixed 100%, mixed 50%, mixed 80%")
		})
	}
}

func TestWebhookIsSignedAndItsFailureIsAFault(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	r, log, secrets := startWebhookReceiver(t), new(nodetest.Output), filepath.Join(t.TempDir(), "secret")
	oldKey, key := bytes.Repeat([]byte("o"), 24), bytes.Repeat([]byte("k"), 24)
	putFile(t, secrets, "whsec_"+base64.StdEncoding.EncodeToString(oldKey))
	events := make(chan limiter.Event, 3)
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, noticePolicy), testclock.New(), func(c *daemon.Config) {
		c.Webhook, c.Credentials.WebhookSecret, c.Log = r.url, secrets, slog.New(slog.NewTextHandler(log, nil))
		c.Notify = func(e limiter.Event) { events <- e }
	})
	n := c.Nodes[0]
	get := func(path string) string {
		_, body := nodetest.Get(t, "http://"+n.Self().Admin+path)
		return body
	}
	r.down.Store(true)
	c.DecideMany(100, noticeRequest("open", `=1+1 "é"`))
	nodetest.Eventually(t, "the status shows the fault", func() bool {
		return strings.Contains(get("/v1/cluster"), "cannot deliver webhooks (the connection ended without a valid answer), and keeps trying; 1 queued.")
	})
	for _, want := range []string{`weir_fault{kind="webhook"} 1`, "weir_webhooks_queued 1"} {
		if !strings.Contains(get("/metrics"), want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}

	putFile(t, secrets, "\ufeffwhsec_"+base64.StdEncoding.EncodeToString(key)+"\r\n")
	n.Reload()
	r.revoke(oldKey) // a retry from before the reload may still be on its way
	r.down.Store(false)
	if err := n.Close(context.Background()); err != nil { // tries again at once
		t.Fatal(err)
	}
	id := (<-events).ID
	got := r.requests()[id]
	same(t, "the body", got.body, `{"type":"usage.threshold_reached","timestamp":"2026-01-01T00:00:00Z","bucket":"monthly",`+
		`"key":{"org":"=1+1 \"é\""},"threshold":50,"used":100,"limit":200,"ends":"2026-02-01T00:00:00Z",`+
		`"text":"The quota `+"`monthly` of `org==1+1 \\\"é\\\"`"+` has reached 50%: 100 of 200 are used, until 2026-02-01 00:00 UTC."}`)
	same(t, "the signature", got.header.Get("Webhook-Signature"), got.signature(key))
	if strings.Contains(log.String(), "T0KEN") || !strings.Contains(log.String(), `will be sent again" event=`+id) {
		t.Errorf("the log has the URL, or lacks the failure:\n%s", log)
	}
}

func TestStoppingNodesHandTheirWebhooksOn(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	r := startWebhookReceiver(t)
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, noticePolicy), testclock.New(), func(c *daemon.Config) { c.Webhook = r.url })
	r.down.Store(true)
	const customers = 12
	for i := range customers {
		c.Decide(fmt.Sprintf(`{"route":"GET /open","params":{"org":"o%d"},"limits":{"monthly":1}}`, i))
	}
	for _, n := range c.Nodes[:2] {
		same(t, "error", n.Close(context.Background()), nil)
		same(t, "dropped", n.WebhookStats().Dropped, 0)
	}
	last := c.Nodes[2]
	same(t, "queued", last.WebhookStats().Queued, 3*customers)
	r.down.Store(false)
	same(t, "error", last.Close(context.Background()), nil)
	same(t, "delivered", len(r.requests()), 3*customers)
}

// Each call reserves 32,000 tokens, and uses 300.
func TestSecondBucketGivesOneNoticeBesideEstimates(t *testing.T) {
	t.Parallel()
	page := nodetest.Block(t, docs+"usage.md", "estimates")
	onBudget := strings.Replace(page, "key: [params.org]}", "key: [params.org], notify: [80%]}", 1)
	noticesOf := func(rules, bucket string) (usedAt []int) {
		c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())
		ask := func(target, action string, cost, used int) {
			request := fmt.Sprintf(`{%s,"params":{"org":"acme"},"caller":{"account":"ann"},"action":%q,"cost":%d}`, target, action, cost)
			d := nodetest.Parse[nodetest.Decision](t, c.Decide(request))
			same(t, request, d.Allowed, true)
			if slices.Contains(d.Effects, "notify:"+bucket+":80") {
				usedAt = append(usedAt, used)
			}
		}
		for used := 0; used < 90_000; used += 300 {
			estimate := min(32_000, 100_000-used)
			ask(`"route":"POST /chat"`, "take", estimate, used)
			ask(`"route":"POST /chat"`, "refund", estimate-300, used+300)
			ask(`"buckets":["used"]`, "charge", 300, used+300)
		}
		return usedAt
	}
	early := noticesOf(onBudget, "budget")
	same(t, "notices of the budget itself, and the first", fmt.Sprint(len(early), early[:min(len(early), 1)]), "54 [48000]")
	same(t, "notices of the second bucket", fmt.Sprint(noticesOf(page, "used")), "[80100]")
}
