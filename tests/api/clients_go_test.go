package api

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// goClient returns a client with a timeout that a busy machine never exceeds.
func goClient(t *testing.T, addresses ...string) *weir.Client {
	t.Helper()
	config := weir.Config{
		WhenAway: weir.Closed, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler),
		OnAway: func(err error) { t.Error(err) },
	}
	for _, address := range addresses {
		config.Nodes = append(config.Nodes, "http://"+address)
	}
	c, err := weir.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// chat is an API in Go that weir limits. It has a few routes of the default policy.
type chat struct {
	*httptest.Server
	served  atomic.Int64
	revoked atomic.Int64
}

func startChat(t *testing.T, limits *weir.Client) *chat {
	c := new(chat)
	mux := http.NewServeMux()
	for _, pattern := range []string{
		"POST /reports/dsa", "GET /users/@me", "GET /guilds/{guild_id}/emojis", "POST /webhooks/{webhook_id}/{token}",
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			c.served.Add(1)
			io.WriteString(w, r.PathValue("guild_id"))
		})
	}
	c.Server = httptest.NewServer(limits.Limit(mux, weir.Options{
		Caller: func(r *http.Request) weir.Caller {
			kind, account, _ := strings.Cut(r.Header.Get("Authorization"), " ")
			return weir.Caller{Account: account, Credential: weir.Credential(strings.ToLower(kind))}
		},
		RevokeSession: func(*http.Request, weir.Decision) { c.revoked.Add(1) },
	}))
	t.Cleanup(c.Close)
	return c
}

// send sends a request with credentials, and returns the answer with its body.
func (c *chat) send(t *testing.T, method, path, as string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequest(method, c.URL+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	if as != "" {
		req.Header.Set("Authorization", as)
	}
	resp, err := c.Client().Do(req)
	if err != nil {
		t.Error(err)
		return new(http.Response), ""
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Error(err)
	}
	return resp, string(body)
}

func TestAPIInGoAnswersAsContractSays(t *testing.T) {
	t.Parallel()
	cluster := one(t)
	api := startChat(t, goClient(t, cluster.Addresses()...))
	limits := func(r *http.Response) string {
		var text strings.Builder
		for _, name := range []string{"Retry-After", "X-Ratelimit-Scope", "X-Ratelimit-Global", "X-Ratelimit-Limit", "X-Ratelimit-Remaining", "X-Ratelimit-Reset"} {
			text.WriteString(" " + r.Header.Get(name))
		}
		return fmt.Sprint(r.StatusCode, text.String())
	}
	for range 50 {
		r, body := api.send(t, "GET", "/guilds/42/emojis", "Session 1")
		same(t, "session", limits(r)+body, "200      42")
	}
	r, body := api.send(t, "GET", "/users/@me", "Session 1")
	same(t, "too much of a session", limits(r), "429 1 global true   ")
	same(t, "body", body, `{"code":"RATE_LIMITED","message":"You are doing that too often. Please wait a moment and try again.","global":true,"retry_after":0.02}`)
	same(t, "type", r.Header.Get("Content-Type"), "application/json")
	same(t, "revoked", fmt.Sprint(api.revoked.Load()), "1")

	r, _ = api.send(t, "GET", "/guilds/42/emojis", "Bot 1")
	same(t, "bot", limits(r), fmt.Sprintf("200    60 59 %d", testclock.Epoch+1))
	for left := 59; left >= 0; left-- {
		r, _ = api.send(t, "POST", "/webhooks/7/secret", "")
		same(t, "webhook", limits(r), fmt.Sprintf("200    60 %d %d", left, testclock.Epoch+60-left))
	}
	r, _ = api.send(t, "POST", "/webhooks/7/secret", "")
	same(t, "webhook", limits(r), fmt.Sprintf("429 1 user  60 0 %d", testclock.Epoch+60))
	same(t, "served", fmt.Sprint(api.served.Load()), "111")
	same(t, "revoked", fmt.Sprint(api.revoked.Load()), "1")
}

func TestGoClientReadsEveryMember(t *testing.T) {
	t.Parallel()
	cluster := one(t)
	const emojis = `{"route":"GET /guilds/:guild_id/emojis","params":{"guild_id":"42"},"caller":{"account":"1","credential":"bot"}}`
	same(t, "remaining", fmt.Sprint(nodetest.Parse[weir.Decision](t, cluster.Decide(emojis)).Buckets[1].Remaining), "59")
	refused := nodetest.Parse[[]weir.Decision](t, cluster.Decide(nodetest.Array(61, emojis)))[60]
	same(t, "status", fmt.Sprint(refused.Status), "429")

	const message = `"subject":{"account":"1","channel":"2","interval":30,"bypass":false}}`
	cluster.Allowance("send_message", "{"+message)
	slow := nodetest.Parse[weir.Decision](t, cluster.Allowance("send_message", `{"action":"peek",`+message))
	same(t, "slow mode", fmt.Sprint(slow.SlowModeLeft, slow.NextAllowedAt.Unix(), slow.CanBypass), fmt.Sprint("30s ", testclock.Epoch+30, " false"))
}

func TestGoClientSendsEveryActionForRoutes(t *testing.T) {
	t.Parallel()
	client := goClient(t, oneBy(t, "version: 1\nbuckets: {tokens: {limit: 100, window: 1h, counts: cost}}\nroutes: {GET /a: [tokens]}").Addresses()...)
	for i, step := range []struct {
		request weir.Request
		want    string // allowed, remaining, retry after, never
	}{
		{weir.Request{Cost: new(40), Mode: weir.All}, "true 60 0s false"},
		{weir.Request{Cost: new(101)}, "false 60 0s true"},
		{weir.Request{Action: weir.Refund, Cost: new(10)}, "true 70 0s false"},
		{weir.Request{Action: weir.Charge, Cost: new(220)}, "true 0 1h30m36s false"},
		{weir.Request{Action: weir.Peek, Limits: map[string]int{"tokens": 600}}, "false 0 1h30m6s false"},
		{weir.Request{Action: weir.Reset}, "true 100 0s false"},
		{weir.Request{Cost: new(0)}, "true 100 0s false"},
		{weir.Request{Limits: map[string]int{"tokens": 0}}, "false 0 1h0m0s false"},
	} {
		step.request.Route, step.request.Caller.Account = "GET /a", "1"
		d, err := client.Decide(t.Context(), step.request)
		if err != nil {
			t.Fatal(err)
		}
		b := d.Buckets[0]
		same(t, fmt.Sprint("step ", i), fmt.Sprint(d.Allowed, b.Remaining, b.RetryAfter, b.Never), step.want)
	}
}

func TestGoClientSendsEveryActionForChecks(t *testing.T) {
	t.Parallel()
	client, ctx := goClient(t, three(t).Addresses()...), t.Context()
	show := func(c weir.Checked, err error) string {
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(c.Allowed, c.Checks[0].Remaining, c.Checks[0].RetryAfter)
	}
	tokens := weir.Check{Key: "tokens", Limit: 100, Window: time.Hour}
	requests := weir.Check{Key: "requests", Limit: 10, Window: time.Hour, Cost: new(1)}
	for _, call := range []struct {
		used int
		want string
	}{{30, "true 60 0s"}, {220, "true 30 0s"}, {0, "false 0 1h54m0s"}} {
		result, reservation, err := client.ReserveChecks(ctx, 40, tokens, requests)
		same(t, "reserve", show(result, err), call.want)
		same(t, "settle", fmt.Sprint(reservation.Settle(ctx, call.used)), "<nil>")
	}
	same(t, "requests", show(client.Check(ctx, weir.All, requests)), "true 7 0s")
	same(t, "peek", show(client.Peek(ctx, weir.All, tokens)), "false 0 1h30m36s")
	same(t, "charge", show(client.Charge(ctx, tokens)), "true 0 1h31m12s")
	same(t, "refund", show(client.Refund(ctx, tokens)), "true 0 1h30m36s")
	same(t, "reset", show(client.Reset(ctx, tokens)), "true 100 0s")
	same(t, "peek", show(client.Peek(ctx, weir.All, tokens)), "true 100 0s")
	same(t, "take", show(client.Check(ctx, weir.All, tokens)), "true 99 0s")
	tokens.Limit = 0
	same(t, "ban", show(client.Check(ctx, weir.All, tokens)), "false 0 1h0m0s")
}
