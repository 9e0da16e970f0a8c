// Package pin compares what the code stores or sends with literals that a release has produced. A round trip cannot do
// that, because an edited constant changes the writer and the reader alike.
//
// If a test with these functions fails, undo the change in the product. With a new literal, an upgrade would misread the
// files of earlier releases, or its nodes would misunderstand each other.
package pin

import (
	"context"
	"encoding/hex"
	"encoding/json/v2"
	"strings"
	"testing"

	"weir/internal/query"
)

// Equal compares a value with a literal.
func Equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s is %#v, but files or nodes of releases have %#v", what, got, want)
	}
}

// Numbered checks that the constants of an enumeration have consecutive numbers, beginning with first.
func Numbered[T ~uint8 | ~uint64 | ~int](t *testing.T, enumeration string, first int, constants ...T) {
	t.Helper()
	for i, got := range constants {
		if want := first + i; int(got) != want {
			t.Errorf("one of the %s has the number %d, but files or nodes of releases have %d", enumeration, int(got), want)
		}
	}
}

// Bytes compares bytes with hexadecimal digits. Groups and spaces are only for readers.
func Bytes[T ~string | ~[]byte](t *testing.T, what string, got T, groups ...string) {
	t.Helper()
	Equal(t, what, hex.EncodeToString([]byte(got)), strings.ReplaceAll(strings.Join(groups, ""), " ", ""))
}

// JSON checks that a T reads every field of a text, and writes the same text. Give each field a value that is not zero,
// and each map one entry.
func JSON[T any](t *testing.T, text string) {
	t.Helper()
	var value T
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	got, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	Equal(t, "the JSON", string(got), text)
}

// Query checks the subject of a query, and that it reads and writes a question and an answer as [JSON] does.
func Query[Q, A any](t *testing.T, q query.Query[Q, A], subject, question, answer string) {
	t.Helper()
	oldPeer := func(_ context.Context, gotSubject, gotQuestion string) (string, error) {
		Equal(t, "the subject", gotSubject, subject)
		Equal(t, "the question of "+subject, gotQuestion, question)
		return answer, nil
	}
	// The relay decodes the question, encodes it for the old peer, decodes that one's answer, and encodes it again.
	var relay server
	q.Handle(&relay, func(ctx context.Context, decoded Q) (A, error) { return q.Ask(ctx, oldPeer, decoded) })
	got, err := relay.answer(t.Context(), question)
	if err != nil {
		t.Fatalf("%s: %v", subject, err)
	}
	Equal(t, "the answer to "+subject, got, answer)
}

// server keeps the handler of one query.
type server struct{ answer query.Handler }

func (s *server) HandleQueries(_ string, answer query.Handler) { s.answer = answer }
