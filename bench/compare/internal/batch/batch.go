// Package batch combines concurrent requests into calls. It has no timer, so a lone request leaves at once.
package batch

import (
	"context"
	"fmt"
	"runtime"
)

// Send makes one call, and returns the answers in the order of the requests.
type Send[Request, Answer any] func(context.Context, []Request) ([]Answer, error)

// Queue holds the requests that wait for a sender.
type Queue[Request, Answer any] struct {
	waiting chan *entry[Request, Answer]
}

type entry[Request, Answer any] struct {
	request Request
	answer  Answer
	done    chan error
}

// NewQueue returns a queue whose calls have at most size requests.
func NewQueue[Request, Answer any](size int) *Queue[Request, Answer] {
	return &Queue[Request, Answer]{make(chan *entry[Request, Answer], size)}
}

// Do waits for the answer to a request. At least one [Queue.Serve] must run until it returns.
func (q *Queue[Request, Answer]) Do(request Request) (Answer, error) {
	e := &entry[Request, Answer]{request: request, done: make(chan error, 1)}
	q.waiting <- e
	err := <-e.done
	return e.answer, err
}

// Serve makes one call after another, until the context ends. Several senders may serve one queue.
func (q *Queue[Request, Answer]) Serve(ctx context.Context, send Send[Request, Answer]) {
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-q.waiting:
			runtime.Gosched() // callers that have just got an answer can join
			call(ctx, send, q.collect(first))
		}
	}
}

func (q *Queue[Request, Answer]) collect(first *entry[Request, Answer]) []*entry[Request, Answer] {
	entries := []*entry[Request, Answer]{first}
	for len(entries) < cap(q.waiting) {
		select {
		case e := <-q.waiting:
			entries = append(entries, e)
		default:
			return entries
		}
	}
	return entries
}

func call[Request, Answer any](ctx context.Context, send Send[Request, Answer], entries []*entry[Request, Answer]) {
	requests := make([]Request, len(entries))
	for i, e := range entries {
		requests[i] = e.request
	}
	answers, err := send(ctx, requests)
	if err == nil && len(answers) != len(requests) {
		err = fmt.Errorf("%d answers to %d requests", len(answers), len(requests))
	}
	for i, e := range entries {
		if err == nil {
			e.answer = answers[i]
		}
		e.done <- err
	}
}
