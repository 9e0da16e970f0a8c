package query

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

// member implements [Server], and its method send is a [Sender].
type member map[string]Handler

func (m member) HandleQueries(subject string, answer Handler) { m[subject] = answer }

func (m member) send(ctx context.Context, subject, text string) (string, error) {
	return m[subject](ctx, text)
}

type pair struct {
	A int `json:"a"`
	B int `json:"b"`
}

var (
	sumQuery    = New("sum", JSON[pair](), Number)
	errNegative = errors.New("negative")
)

func sum(_ context.Context, p pair) (int, error) {
	if p.A < 0 {
		return 0, errNegative
	}
	return p.A + p.B, nil
}

func TestAskGetsTheHandlersAnswerOrError(t *testing.T) {
	m := member{}
	sumQuery.Handle(m, sum)
	if n, err := sumQuery.Ask(t.Context(), m.send, pair{2, 3}); n != 5 || err != nil {
		t.Errorf("got %d and %v, want 5", n, err)
	}
	if _, err := sumQuery.Ask(t.Context(), m.send, pair{-2, 3}); !errors.Is(err, errNegative) {
		t.Errorf("got %v, want the handler's error", err)
	}
	if text, err := m.send(t.Context(), "sum", `{"a":40,"b":2}`); text != "42" || err != nil {
		t.Errorf("got %q and %v, want 42", text, err)
	}
	if text, err := m.send(t.Context(), "sum", "{"); err == nil {
		t.Errorf("a malformed question got the answer %q", text)
	}
}

// oneSilent implements [Members]. The member b does not answer.
type oneSilent map[string]string

func (answers oneSilent) QueryAll(context.Context, string, string) (map[string]string, []string) {
	return answers, []string{"b"}
}

func TestAskAllCountsMalformedAnswerAsSilence(t *testing.T) {
	got := fmt.Sprint(sumQuery.AskAll(t.Context(), oneSilent{"a": "five", "c": "5"}, pair{2, 3}))
	if want := "map[c:5] [a b]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
