package weir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// serve returns the status, headers and body with which the handler answers a request.
func serve(h http.Handler, r *http.Request) string {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	var text strings.Builder
	fmt.Fprintln(&text, w.Code)
	w.Result().Header.Write(&text)
	return strings.ReplaceAll(text.String(), "\r", "") + w.Body.String()
}

var noContent = respond(204, "text/plain", "")

func mount(pattern string, h http.Handler) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle(pattern, h)
	return mux
}

// Limit adds the headers of an allowed request, and revokes the session before it writes a
// refusal, byte for byte.
func TestLimitAppliesDecision(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		var answer, events string
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) { respond(200, "application/json", answer)(rw, r) })
		c := w.client(Config{}, "a")
		mux := http.NewServeMux()
		mux.HandleFunc("GET /a/{id}", func(w http.ResponseWriter, r *http.Request) {
			events += " served " + r.PathValue("id")
			w.WriteHeader(http.StatusTeapot)
		})
		h := c.Limit(mux, Options{RevokeSession: func(r *http.Request, d Decision) {
			events += fmt.Sprint(" revoke ", r.Header.Get("Authorization"), " ", d.Status)
		}})
		r := httptest.NewRequest("GET", "/a/1", nil)
		r.Header.Set("Authorization", "s1")

		answer = allowedJSON
		same(t, "allowed", serve(h, r), "418\nX-Ratelimit-Limit: 2\n")
		same(t, "handler", events, " served 1")

		answer, events = refusedJSON, ""
		same(t, "refused", serve(h, r), "429\nCache-Control: no-store\nContent-Type: application/json\nRetry-After: 1\n"+
			`{"code" : "RATE_LIMITED","message":"<ü>","global":true,"retry_after":0.29}`)
		same(t, "handler", events, " revoke s1 429")

		answer, events = allowedJSON, ""
		same(t, "no pattern", serve(h, httptest.NewRequest("GET", "/b", nil)), "404\nContent-Type: text/plain; charset=utf-8\nX-Content-Type-Options: nosniff\n404 page not found\n")
	})
}

func TestLimitPassesNoticesOn(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		var answer, events string
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) { respond(200, "application/json", answer)(rw, r) })
		h := w.client(Config{}, "a").Limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { events += " served" }), Options{
			RevokeSession: func(*http.Request, Decision) { events += " revoked" },
			OnNotice:      func(_ *http.Request, d Decision) { events += fmt.Sprint(" ", d.Effects) },
		})
		for _, answer = range []string{allowedJSON, refusedJSON, `{"allowed":true,"headers":{},"effects":["notify:monthly:80"],"degraded":false,"buckets":[]}`} {
			serve(h, httptest.NewRequest("GET", "/a", nil))
		}
		same(t, "events", events, " served revoked [notify:monthly:80] served")
	})
}

// A refusal inside a handler has only its own rate-limit headers, never those of the route.
func TestRefuseReplacesLimitHeaders(t *testing.T) {
	for name, c := range map[string]struct {
		headers map[string]string
		want    string
	}{
		"with headers":    {map[string]string{"Retry-After": "5", "X-RateLimit-Limit": "1"}, "429\nCache-Control: no-store\nContent-Type: application/json\nRetry-After: 5\nVary: Origin\nX-Ratelimit-Limit: 1\n{}"},
		"without headers": {map[string]string{}, "429\nCache-Control: no-store\nContent-Type: application/json\nVary: Origin\n{}"},
	} {
		same(t, name, serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Vary", "Origin")
			route := Decision{Headers: map[string]string{"X-RateLimit-Limit": "60", "X-RateLimit-Bucket": "b", "RateLimit": "r"}}
			route.setHeaders(w)
			inside := Decision{Status: 429, Headers: c.headers, Body: json.RawMessage("{}")}
			inside.Refuse(w)
		}), httptest.NewRequest("GET", "/", nil)), c.want)
	}
}

// Limit sends the route, the caller and what the API adds. Check sends each limit.
func TestEncodesRequests(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		var sent string
		w.ownHTTPClient = true
		w.serve("a", allowAll)
		w.serve("b", allowAll)
		c := w.client(Config{}, "a", "b")
		c.http.Load().Transport = spy{c.http.Load().Transport, &sent}
		ok := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		mux := http.NewServeMux()
		mux.Handle("GET /guilds/{guild_id}/emojis", ok)
		mux.Handle("/alone/{id}", c.Limit(ok, Options{}))

		r := httptest.NewRequest("GET", "/guilds/4%2F2/emojis?x=1", nil)
		r.Header.Set("Accept-Language", strings.Repeat("de,", 1000))
		r.Header.Set("X-Forwarded-For", "198.51.100.1")
		serve(c.Limit(mux, Options{}), r)
		same(t, "by default", sent, `{"route":"GET /guilds/:guild_id/emojis","params":{"guild_id":"4/2"},"caller":{"ip":"192.0.2.1"},"accept_language":"`+strings.Repeat("de,", 341)+`d","can_wait":true}`)

		r.Header.Del("Accept-Language")
		serve(c.Limit(mux, Options{
			Caller: func(r *http.Request) Caller {
				return Caller{Account: "7", Credential: Bot, Bot: new(false), Flags: []string{"F"}, IP: "::1"}
			},
			Prepare: func(r *http.Request, request *Request) bool {
				request.When = append(request.When, r.URL.Query().Get("x"))
				return true
			},
		}), r)
		same(t, "by the API", sent, `{"route":"GET /guilds/:guild_id/emojis","params":{"guild_id":"4/2"},"when":["1"],"caller":{"account":"7","credential":"bot","bot":false,"flags":["F"],"ip":"::1"},"can_wait":true}`)

		serve(mux, httptest.NewRequest("HEAD", "/alone/5", nil))
		same(t, "registered", sent, `{"route":"GET /alone/:id","params":{"id":"5"},"caller":{"ip":"192.0.2.1"},"can_wait":true}`)

		sent = ""
		serve(c.Limit(mux, Options{Prepare: func(*http.Request, *Request) bool { return false }}), r)
		same(t, "skipped by Prepare", sent, "")
		r = httptest.NewRequest("GET", "/b", nil) // a new request, because the mux has set the pattern of r
		c.Check(t.Context(), Each, Check{Key: "k", Limit: 5, Window: 36 * time.Hour, Cost: new(0), Group: "g"}, Check{Key: "k", Limit: 5, Window: time.Millisecond})
		same(t, "checks", sent, `{"checks":[{"key":"k","limit":5,"cost":0,"group":"g","window":"36h0m0s"},{"key":"k","limit":5,"window":"1ms"}],"mode":"each"}`)
		serve(c.Limit(ok, Options{Prepare: func(_ *http.Request, request *Request) bool { request.Buckets = []string{"b"}; return true }}), r)
		same(t, "another router", sent, `{"buckets":["b"],"caller":{"ip":"192.0.2.1"},"can_wait":true}`)
		serve(c.Limit(ok, Options{Prepare: func(_ *http.Request, request *Request) bool {
			request.Params["org"], request.Params["model"] = "acme", ""
			request.Costs = map[string]int{"prompt": 900}
			return true
		}}), httptest.NewRequest("PUT", "/a%2Fb?secret", nil))
		same(t, "by path", sent, `{"method":"PUT","path":"/a%2Fb","params":{"org":"acme"},"costs":{"prompt":900},"caller":{"ip":"192.0.2.1"},"can_wait":true}`)
		serve(c.Limit(mount("/hooks/{token}/", ok), Options{}), httptest.NewRequest("GET", "/hooks/secret/x", nil))
		same(t, "hashes of the token in path and params", strings.Count(sent, hashed("secret")), 2)
	})
}

// spy records the body of the latest call.
type spy struct {
	http.RoundTripper
	sent *string
}

func (s spy) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := r.GetBody()
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(body)
	if err != nil {
		return nil, err
	}
	*s.sent = string(text)
	return s.RoundTripper.RoundTrip(r)
}

// Without a decision, Limit serves a request only if no node answers and WhenAway is Open.
func TestLimitWithoutDecision(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		served := 0
		handler := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served++ })
		mux := http.NewServeMux()
		mux.Handle("/a", handler)
		get := func(h http.Handler) string { return serve(h, httptest.NewRequest("GET", "/a", nil)) }
		same(t, "open", get(w.client(Config{}, "away").Limit(mux, Options{})), "200\n")
		same(t, "served", served, 1)
		same(t, "closed", get(w.client(Config{WhenAway: Closed}, "away").Limit(mux, Options{})),
			"503\nCache-Control: no-store\nContent-Type: application/json\nRetry-After: 1\n"+
				`{"code":"SERVICE_UNAVAILABLE","message":"This cannot be done right now. Please try again in a moment."}`)
		w.logged()

		w.serve("a", respond(401, "application/problem+json", `{"title":"Unauthorized","detail":"no such token"}`))
		c := w.client(Config{}, "a")
		const failed = "500\nCache-Control: no-store\nContent-Type: text/plain; charset=utf-8\nX-Content-Type-Options: nosniff\nInternal Server Error\n"
		same(t, "a problem", get(c.Limit(mux, Options{})), failed)
		same(t, "log", w.logged(), `ERROR msg="no decision from weir; answering 500" route="GET /a" error="weir: Unauthorized: no such token" remedy="set Config.Token to a token of the role decide"`+"\n")
		same(t, "by Options.Fail", get(c.Limit(mux, Options{Fail: func(w http.ResponseWriter, _ *http.Request, err error) {
			if p, ok := errors.AsType[*Problem](err); ok {
				w.WriteHeader(p.Status)
			}
		}})), "401\n")
		same(t, "served", served, 1)
	})
}

// An invalid request among others has an Error in its place. Refuse answers it with 500.
func TestDecideAllReturnsErrorsInPlace(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.serve("a", respond(200, "application/json", `[`+allowedJSON+`,{"error":{"type":"about:blank","title":"Bad Request","status":400,"detail":"an empty value","field":"params.id"}},`+refusedJSON+`]`))
		c := w.client(Config{}, "a")
		all, err := c.DecideAll(t.Context(), make([]Request, 3))
		if err != nil {
			t.Fatal(err)
		}
		same(t, "first", all[0].Allowed, true)
		same(t, "second", *all[1].Error, Problem{400, "Bad Request", "an empty value", "params.id"})
		same(t, "third", all[2].Status, 429)
		same(t, "wait", all[2].Buckets[0].RetryAfter.String(), "290ms")
		same(t, "wait", fmt.Sprint(all[0].RetryAfter(), all[1].RetryAfter(), all[2].RetryAfter()), "0s 0s 290ms")
		rec := httptest.NewRecorder()
		all[1].Refuse(rec)
		same(t, "status of an error", rec.Code, 500)
		if all, err := c.DecideAll(t.Context(), make([]Request, 2)); err != nil || !all[1].Away {
			t.Errorf("an answer with too many decisions: %+v, %v", all, err)
		}
	})
}

// A delay is exact to the nanosecond, and is encoded as it was decoded.
func TestDelayIsExact(t *testing.T) {
	for text, want := range map[string]int64{"0": 0, "0.001": 1e6, "0.29": 29e7, "1.001": 1001e6, "8.041": 8041e6, "31622400": 31622400e9} {
		var d Delay
		if err := json.Unmarshal([]byte(text), &d); err != nil || d.Nanoseconds() != want {
			t.Errorf("%s: %d, %v", text, d.Nanoseconds(), err)
		}
		if again, err := json.Marshal(d); err != nil || string(again) != text {
			t.Errorf("%s is encoded as %s, %v", text, again, err)
		}
	}
}

func TestLimitWritesAnyRefusal(t *testing.T) {
	for _, body := range []string{`null`, `"slow down"`, `[1]`, `{"error":{"retry_after":"soon"}}`} {
		simulate(t, func(t *testing.T, w *world) {
			w.serve("a", respond(200, "application/json", `{"allowed":false,"status":529,"headers":{"Content-Type":"application/problem+json"},"body":`+body+`,"buckets":[]}`))
			mux := http.NewServeMux()
			mux.Handle("/a", http.NotFoundHandler())
			got := serve(w.client(Config{}, "a").Limit(mux, Options{}), httptest.NewRequest("GET", "/a", nil))
			same(t, "response", got, "529\nCache-Control: no-store\nContent-Type: application/problem+json\n"+body)
		})
	}
}
