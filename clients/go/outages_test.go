package weir

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// outageScenario is from the section outages of scenarios.json, which explains the fields.
type outageScenario struct {
	Name, Nodes string
	Timeout     int
	Steps       []struct {
		Set                       json.RawMessage
		Requests, Pause           int
		Waited, Unanswered, Tests *int
		Takes                     *string
		Warned                    string
	}
}

func TestOutageScenarios(t *testing.T) {
	scenarios := readScenarios(t).Outages.Scenarios
	same(t, "there are scenarios", len(scenarios) > 0, true)
	for _, s := range scenarios {
		t.Run(s.Name, func(t *testing.T) { simulate(t, s.run) })
	}
}

func (s outageScenario) run(t *testing.T, w *world) {
	var peeks string
	if set := s.Steps[0].Set; set != nil {
		peeks = decode[nodeFaults](t, set).Peeks
	}
	w.ownHTTPClient = peeks == "error" || peeks == "lost"
	k := newWorker(w, Config{Timeout: time.Duration(s.Timeout) * time.Millisecond}, s.Nodes)
	if w.ownHTTPClient {
		k.weir.http.Load().Transport = peeklessTransport{k.weir.http.Load().Transport.(*http.Transport), t, peeks == "lost"}
	}
	for i, step := range s.Steps {
		k.change(func() {
			if step.Set != nil {
				same(t, "set", json.Unmarshal(step.Set, &k.nodeFaults), nil)
			}
		})
		for _, name := range k.Refuse {
			w.net.Crash(string(name))
		}
		got := k.work(step.Requests, time.Duration(step.Pause)*time.Millisecond)
		at := fmt.Sprintf("step %d: ", i)
		sameIfGiven(t, at+"waited", got.waited, step.Waited)
		sameIfGiven(t, at+"unanswered", got.unanswered, step.Unanswered)
		sameIfGiven(t, at+"takes", k.read(&k.taken), step.Takes)
		sameIfGiven(t, at+"tests", len(k.read(&k.peeked)), step.Tests)
		same(t, at+"calls of OnAway", int(w.away.Swap(0)), got.unanswered)
		same(t, at+"warned", warnedOf(w.logged()), step.Warned)
	}
}

func sameIfGiven[T comparable](t *testing.T, what string, got T, want *T) {
	t.Helper()
	if want != nil {
		same(t, what, got, *want)
	}
}

func warnedOf(log string) string {
	var names []string
	for _, match := range regexp.MustCompile(`WARN .*(?:slow|beside the primary).* node=http://(.)`).FindAllStringSubmatch(log, -1) {
		names = append(names, match[1])
	}
	slices.Sort(names)
	return strings.Join(names, "")
}

// peeklessTransport fails each peek. If it loses them, it does so only when t ends.
type peeklessTransport struct {
	*http.Transport
	t     *testing.T
	loses bool
}

func (p peeklessTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/v1/check" {
		return p.Transport.RoundTrip(r)
	}
	if p.loses {
		<-p.t.Context().Done()
	}
	return nil, errors.New("the context has no tenant")
}
