package capacity

import (
	"context"
	"encoding/json/v2"
	"fmt"

	"weir/bench/internal/load"
	weir "weir/clients/go"
)

// answer is what the test reads of each decision.
type answer struct {
	Allowed  bool          `json:"allowed"`
	Degraded bool          `json:"degraded"`
	Hold     string        `json:"hold"`
	Error    *weir.Problem `json:"error"`
}

// sender makes one call at a time, and returns an answer for each request.
type sender interface {
	send([]*request) ([]answer, error)
	Close() error
}

// httpSender has a connection to one node.
type httpSender struct{ *load.Connection }

func (s httpSender) send(requests []*request) ([]answer, error) {
	return decide[answer](s.Connection, requests)
}

// decide sends a single request or a list, and decodes each decision.
func decide[T any](c *load.Connection, requests []*request) ([]T, error) {
	decisions := make([]T, 1, len(requests))
	if len(requests) == 1 {
		return decisions, post(c, "/v1/decide", requests[0].body, &decisions[0])
	}
	list := []byte{'['}
	for _, r := range requests {
		list = append(append(list, r.body...), ',')
	}
	list[len(list)-1] = ']'
	if err := post(c, "/v1/decide", list, &decisions); err != nil {
		return nil, err
	}
	if len(decisions) != len(requests) {
		return nil, fmt.Errorf("%d decisions for %d requests", len(decisions), len(requests))
	}
	return decisions, nil
}

func post(c *load.Connection, path string, body []byte, into any) error {
	text, err := c.Post(path, body)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("the answer is not that of weir: %.60q", text)
	}
	return nil
}

// clientSender asks through a Go client, which all workers share.
type clientSender struct{ client *weir.Client }

func (s clientSender) send(requests []*request) ([]answer, error) {
	decisions, err := s.decide(requests)
	answers := make([]answer, len(decisions))
	for i, d := range decisions {
		answers[i] = answer{d.Allowed, d.Degraded, d.Hold, d.Error}
	}
	return answers, err
}

// decide ignores interrupts, so that the test learns of each slot that it must release.
func (s clientSender) decide(requests []*request) ([]weir.Decision, error) {
	if len(requests) == 1 {
		d, err := s.client.Decide(context.Background(), requests[0].Request)
		return []weir.Decision{d}, err
	}
	list := make([]weir.Request, len(requests))
	for i, r := range requests {
		list[i] = r.Request
	}
	return s.client.DecideAll(context.Background(), list)
}

func (clientSender) Close() error { return nil }
