// Package query defines typed questions that nodes ask each other, apart from decisions. The package that answers a query
// declares it once, and uses that value both to answer and to ask.
//
// The subject and the texts travel between nodes, so they must stay readable for the latest release.
package query

import (
	"context"
	"encoding/json/v2"
	"slices"
	"strconv"
)

// Query has questions of type Q, and answers of type A.
type Query[Q, A any] struct {
	subject  string
	question Codec[Q]
	answer   Codec[A]
}

// New declares a query. No other query may have its subject.
func New[Q, A any](subject string, question Codec[Q], answer Codec[A]) Query[Q, A] {
	return Query[Q, A]{subject, question, answer}
}

// Server receives the queries of other members.
type Server interface {
	HandleQueries(subject string, answer Handler)
}

// Handler answers the text of a question.
type Handler func(ctx context.Context, text string) (string, error)

// Handle registers answer as the server's handler for the query. Call it before the cluster opens. answer must return soon after
// its context ends.
func (q Query[Q, A]) Handle(s Server, answer func(context.Context, Q) (A, error)) {
	s.HandleQueries(q.subject, func(ctx context.Context, text string) (string, error) {
		question, err := q.question.Decode(text)
		if err != nil {
			return "", err
		}
		a, err := answer(ctx, question)
		if err != nil {
			return "", err
		}
		return q.answer.Encode(a)
	})
}

// Sender sends a question to one member. It decides how long to wait, and whether to try again.
type Sender func(ctx context.Context, subject, text string) (string, error)

// Ask asks one member.
func (q Query[Q, A]) Ask(ctx context.Context, send Sender, question Q) (answer A, err error) {
	text, err := q.question.Encode(question)
	if err != nil {
		return answer, err
	}
	text, err = send(ctx, q.subject, text)
	if err != nil {
		return answer, err
	}
	return q.answer.Decode(text)
}

// Members sends a question to all other living members.
type Members interface {
	QueryAll(ctx context.Context, subject, text string) (answers map[string]string, silent []string)
}

// AskAll asks all other living members concurrently, and returns their answers by name. silent has the sorted names of the
// members that have sent no valid answer in time.
func (q Query[Q, A]) AskAll(ctx context.Context, m Members, question Q) (answers map[string]A, silent []string) {
	text, _ := q.question.Encode(question) // After an error the members reject the text, and so count as silent.
	texts, silent := m.QueryAll(ctx, q.subject, text)
	answers = make(map[string]A)
	for name, text := range texts {
		if answer, err := q.answer.Decode(text); err == nil {
			answers[name] = answer
		} else {
			silent = append(silent, name)
		}
	}
	slices.Sort(silent)
	return answers, silent
}

// Codec converts a question or an answer to its text, and back.
type Codec[T any] struct {
	Encode func(T) (string, error)
	Decode func(text string) (T, error)
}

var (
	// Text sends a string unchanged. A query without a question or an answer sends an empty string.
	Text = Codec[string]{unchanged, unchanged}
	// Number sends a decimal number.
	Number = Codec[int]{func(n int) (string, error) { return strconv.Itoa(n), nil }, strconv.Atoi}
)

func unchanged(text string) (string, error) { return text, nil }

// JSON sends a value as JSON. The options apply to the encoding.
func JSON[T any](options ...json.Options) Codec[T] {
	return Codec[T]{
		Encode: func(v T) (string, error) {
			text, err := json.Marshal(v, options...)
			return string(text), err
		},
		Decode: func(text string) (v T, err error) {
			err = json.Unmarshal([]byte(text), &v)
			return v, err
		},
	}
}
