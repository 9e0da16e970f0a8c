package batch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
)

func TestWaitingRequestsShareCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewQueue[int, int](3)
		for n := range 7 {
			go func() {
				if answer, err := q.Do(n); answer != n || err != nil {
					t.Errorf("request %d got %d, %v", n, answer, err)
				}
			}()
		}
		synctest.Wait()
		var sizes []int
		go q.Serve(t.Context(), func(_ context.Context, requests []int) ([]int, error) {
			sizes = append(sizes, len(requests))
			return requests, nil
		})
		synctest.Wait()
		if !slices.Equal(sizes, []int{3, 3, 1}) {
			t.Errorf("calls of %v", sizes)
		}
	})
}

func TestFailedCallFailsItsRequests(t *testing.T) {
	for want, failure := range map[string]error{"down": errors.New("down"), "0 answers to 1 requests": nil} {
		q := NewQueue[int, int](3)
		go q.Serve(t.Context(), func(context.Context, []int) ([]int, error) { return nil, failure })
		if _, err := q.Do(1); fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
