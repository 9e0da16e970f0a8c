package weir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"
)

// scenarios are the cases that the tests of all clients share. Their file explains the fields.
type scenarios struct {
	Replies map[string]struct {
		Answer, Body json.RawMessage
		Status       int
		Type, Fault  string
	}
	Failover []struct {
		Addresses int
		Actions   []Action
		Replies   []string
		Result    string
	}
	Repeats []struct {
		Action          Action
		Replies         []string
		Degraded, Taken bool
	}
	Settling []struct {
		Name           string
		Estimate, Used json.RawMessage
		Replies        []string
		Sent           []Request
		Fails          bool
	}
	Permits struct {
		Take      json.RawMessage
		Scenarios []struct {
			Name                    string
			Steps, Replies, Refunds []string
			Warns                   []string
			Changes                 map[string]json.RawMessage
			Returns                 []bool
		}
	}
	Outages struct{ Scenarios []outageScenario }
	Waiting []struct {
		Name, Text       string
		Replies          []string
		CanWait          []bool `json:"can_wait"`
		Requests, Status int
		Delay            Delay
	}
}

func decode[T any](t *testing.T, text []byte) (value T) {
	t.Helper()
	if err := json.Unmarshal(text, &value); err != nil {
		t.Error(err)
	}
	return value
}

func readScenarios(t *testing.T) scenarios {
	text, err := os.ReadFile("../scenarios.json")
	s := decode[scenarios](t, text)
	if err != nil || len(s.Failover) == 0 || len(s.Settling) == 0 {
		t.Fatal("no scenarios: ", err)
	}
	return s
}

// play returns a client whose calls get the replies in turn, each on a new connection. Calls
// that arrive must have the actions, costs and CanWait in sent, if that is not nil.
func (s scenarios) play(w *world, config Config, addresses int, replies []string, sent []Request) *Client {
	var mu sync.Mutex
	at := -1
	var hangsUntil time.Time
	w.beforeDial = func() error {
		mu.Lock()
		defer mu.Unlock()
		if time.Now().Before(hangsUntil) {
			return errors.New("the node hangs, so this is a ping")
		}
		if at++; at >= len(replies) {
			return errors.New("one call too many")
		}
		return map[string]error{"refused": errors.New("refused"), "unresolved": &net.DNSError{IsNotFound: true}}[s.Replies[replies[at]].Fault]
	}
	w.t.Cleanup(func() { same(w.t, "calls", at+1, len(replies)) })
	node := func(rw http.ResponseWriter, r *http.Request) {
		mu.Lock()
		at := at
		if s.Replies[replies[at]].Fault == "hang" {
			hangsUntil = time.Now().Add(DefaultTimeout / 2)
		}
		mu.Unlock()
		if sent != nil {
			body, _ := io.ReadAll(r.Body)
			got := decode[Request](w.t, body)
			show := func(r Request) string { return fmt.Sprintln(r.Action, *cmp.Or(r.Cost, new(-1)), r.Costs, r.CanWait) }
			same(w.t, "request", show(got), show(sent[at]))
		}
		rw.Header().Set("Connection", "close")
		switch reply := s.Replies[replies[at]]; {
		case reply.Fault != "":
			map[string]http.HandlerFunc{"lost": hangUp, "hang": hang}[reply.Fault](rw, r)
		case reply.Answer != nil:
			answerEach(func(string) string { return string(reply.Answer) })(rw, r)
		case reply.Body[0] == '"':
			respond(reply.Status, reply.Type, decode[string](w.t, reply.Body))(rw, r)
		default:
			respond(reply.Status, reply.Type, string(reply.Body))(rw, r)
		}
	}
	w.serve("a", node)
	return w.client(config, slices.Repeat([]string{"a"}, addresses)...)
}

func TestFailoverScenarios(t *testing.T) {
	s := readScenarios(t)
	for _, c := range s.Failover {
		for _, action := range c.Actions {
			for _, way := range []string{"Decide", "DecideAll", "HTTPClient"} {
				t.Run(fmt.Sprint(c.Addresses, c.Replies, action, ",", way), func(t *testing.T) {
					simulate(t, func(t *testing.T, w *world) {
						w.ownHTTPClient = way == "HTTPClient"
						send := senders["Decide"]
						if way == "DecideAll" {
							send = senders[way]
						}
						err := send(t.Context(), s.play(w, Config{WhenAway: Failing}, c.Addresses, c.Replies, nil), action)
						_, invalid := errors.AsType[*Problem](err)
						if !map[string]bool{"answer": err == nil, "away": errors.Is(err, ErrAway), "invalid": invalid}[c.Result] {
							t.Errorf("got %v, want %s", err, c.Result)
						}
					})
				})
			}
		}
	}
}

func TestRepeatScenarios(t *testing.T) {
	s := readScenarios(t)
	for _, c := range s.Repeats {
		t.Run(fmt.Sprint(c.Action, c.Replies), func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				client, request := s.play(w, Config{}, 2, slices.Repeat(c.Replies, 2), nil), request
				request.Action = c.Action
				d, err := client.Decide(t.Context(), request)
				all, allErr := client.DecideAll(t.Context(), []Request{request})
				same(t, "error", errors.Join(err, allErr), nil)
				for _, d := range append(all, d) {
					same(t, "degraded and taken", [2]bool{d.Degraded, d.Taken}, [2]bool{c.Degraded, c.Taken})
				}
			})
		})
	}
}

func TestTakeRepeatedAfterAKeptConnectionBreaksIsDegraded(t *testing.T) {
	allow := answerEach(func(string) string { return `{"allowed":true,"buckets":[]}` })
	for _, own := range []bool{false, true} {
		simulate(t, func(t *testing.T, w *world) {
			w.ownHTTPClient = own
			replies := make(chan http.HandlerFunc, 3)
			replies <- allow
			replies <- hangUp
			replies <- allow
			w.serve("a", func(rw http.ResponseWriter, r *http.Request) { (<-replies)(rw, r) })
			client := w.client(Config{}, "a")
			for _, want := range []bool{false, true} {
				d, _ := client.Decide(t.Context(), request)
				same(t, "degraded and taken", [2]bool{d.Degraded, d.Taken}, [2]bool{want, want})
			}
		})
	}
}

func TestSettlingScenarios(t *testing.T) {
	s := readScenarios(t)
	for _, c := range s.Settling {
		t.Run(c.Name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				client, ctx := s.play(w, Config{}, 2, c.Replies, c.Sent), t.Context()
				var settle func() error
				if c.Estimate[0] == '{' {
					_, r, _ := client.ReserveCosts(ctx, request, decode[map[string]int](t, c.Estimate))
					settle = func() error { return r.SettleCosts(ctx, decode[map[string]int](t, c.Used)) }
				} else {
					_, r, _ := client.Reserve(ctx, request, decode[int](t, c.Estimate))
					settle = func() error { return r.Settle(ctx, decode[int](t, c.Used)) }
				}
				if err := settle(); (err != nil) != c.Fails || errors.Is(err, ErrAway) != c.Fails {
					t.Errorf("settling: %v", err)
				}
				same(t, "settling again", settle(), nil)
			})
		})
	}
}
