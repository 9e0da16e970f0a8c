package weir

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

const refundableJSON = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"reserved_at":"2026-01-01T00:00:00Z","buckets":[],
	"refundable":[{"bucket":"month","statuses":["4xx","5xx"],"receipt":"M"},
	{"bucket":"logins","statuses":["200","404"],"within":3,"receipt":"L"}]}`

// serveRefundable starts a node that calls onTake, and lists the refunds that it gets.
func serveRefundable(t *testing.T, w *world, onTake func()) (refunds *[]string) {
	refunds = new([]string)
	w.serve("a", answerEach(func(text string) string {
		r := decode[Request](t, []byte(text))
		if r.Action != Refund {
			onTake()
			return refundableJSON
		}
		same(t, "reserved_at", r.ReservedAt, "2026-01-01T00:00:00Z")
		*refunds = append(*refunds, strings.Join(r.Undo, "+"))
		return allowedJSON
	}))
	return refunds
}

func TestLimitRefundsByTheFirstStatus(t *testing.T) {
	for steps, want := range map[string]string{
		"404":         "[month+logins]",
		"401":         "[month]",
		"302":         "[]",
		"":            "[logins]",
		"103 500":     "[month]",
		"201 500":     "[]",
		"201 panic":   "[]",
		"panic":       "[month]",
		"flush 500":   "[logins]",
		"sleep 404":   "[month]",
		"leave":       "[]",
		"leave 401":   "[month]",
		"leave 499":   "[]",
		"leave panic": "[]",
	} {
		simulate(t, func(t *testing.T, w *world) {
			refunds := serveRefundable(t, w, func() {})
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			mux := http.NewServeMux()
			mux.HandleFunc("GET /a", func(rw http.ResponseWriter, _ *http.Request) {
				for step := range strings.FieldsSeq(steps) {
					switch step {
					case "panic":
						panic(step)
					case "flush":
						rw.(http.Flusher).Flush()
					case "sleep":
						time.Sleep(3 * time.Second)
					case "leave":
						leave()
					default:
						rw.WriteHeader(decode[int](t, []byte(step)))
					}
				}
			})
			defer func() {
				same(t, steps+" panics", recover() != nil, strings.Contains(steps, "panic"))
				same(t, steps, fmt.Sprint(*refunds), want)
			}()
			serve(w.client(Config{}, "a").Limit(mux, Options{}), httptest.NewRequestWithContext(ctx, "GET", "/a", nil))
		})
	}
}

func TestLimitRefundsAllIfTheVisitorLeavesDuringTheTake(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		ctx, leave := context.WithCancel(t.Context())
		refunds := serveRefundable(t, w, leave)
		next := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the handler has run") })
		serve(w.client(Config{}, "a").Limit(next, Options{}), httptest.NewRequestWithContext(ctx, "GET", "/a", nil))
		same(t, "refunds", fmt.Sprint(*refunds), "[month+logins]")
	})
}

// A framework may answer a wrong password past the middleware's writer.
func TestSilenceInsideFrameworkIsNo200(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		refunds := serveRefundable(t, w, func() {})
		h := w.client(Config{}, "a").Limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), Options{})
		for range 2 {
			serve(h, httptest.NewRequest("GET", "/a", nil))
		}
		same(t, "refunds", len(*refunds), 0)
		same(t, "warnings", strings.Count(w.logged(), "refund_on cannot apply"), 1)
	})
}

func TestLostRefundIsLoggedAndNotRepeated(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		calls := w.serve("a", answerEach(func(text string) string {
			if strings.Contains(text, "undo") {
				panic(http.ErrAbortHandler)
			}
			return refundableJSON
		}))
		h := w.client(Config{}, "a").Limit(http.NotFoundHandler(), Options{})
		r := httptest.NewRequest("GET", "/a", nil)
		for range 3 {
			same(t, "response", serve(h, r), serve(http.NotFoundHandler(), r))
		}
		same(t, "calls", calls.Load(), 6)
		same(t, "warnings", strings.Count(w.logged(), "a refund has failed"), 1)
	})
}

func TestDenialThatRefundsKeepsOnlyTheHandlersHeaders(t *testing.T) {
	answer := strings.Replace(refundableJSON, `"headers":{}`, `"headers":{"X-Left":"0","x-plan":"pro"}`, 1)
	for _, c := range []struct {
		status    int
		own, want string
	}{
		{401, "", "map[]"}, {429, "0", "map[X-Left:[0]]"},
		{200, "", "map[X-Left:[0] X-Plan:[pro]]"}, {500, "", "map[X-Left:[0] X-Plan:[pro]]"},
	} {
		simulate(t, func(t *testing.T, w *world) {
			w.serve("a", answerEach(func(string) string { return answer }))
			handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if c.own != "" {
					w.Header().Set("X-Left", c.own)
				}
				w.WriteHeader(c.status)
			})
			recorder := httptest.NewRecorder()
			w.client(Config{}, "a").Limit(handler, Options{}).ServeHTTP(recorder, httptest.NewRequest("GET", "/", nil))
			same(t, fmt.Sprint(c.status), fmt.Sprint(recorder.Result().Header), c.want)
		})
	}
}

// headersSent records weir's header X-Left at each status.
type headersSent struct {
	http.ResponseWriter
	lines []string
}

func (w *headersSent) WriteHeader(status int) {
	w.lines = append(w.lines, fmt.Sprint(status, w.Header()["X-Left"]))
}

func TestInterimResponseHasNoneOfWeirsHeaders(t *testing.T) {
	answer := strings.Replace(refundableJSON, `"headers":{}`, `"headers":{"X-Left":"0"}`, 1)
	for status, want := range map[int]string{200: "103 [], 200 [0]", 401: "103 [], 401 []"} {
		simulate(t, func(t *testing.T, w *world) {
			w.serve("a", answerEach(func(string) string { return answer }))
			handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusEarlyHints)
				w.WriteHeader(status)
			})
			sent := &headersSent{ResponseWriter: httptest.NewRecorder()}
			w.client(Config{}, "a").Limit(handler, Options{}).ServeHTTP(sent, httptest.NewRequest("GET", "/", nil))
			same(t, "statuses", strings.Join(sent.lines, ", "), want)
		})
	}
}
