package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"weir/bench/compare/client"
	"weir/bench/internal/load"
)

func TestVerify(t *testing.T) {
	hot := client.Run{Limit: 100, Every: 600_000, Accounts: 1, Requests: 300}
	warmup := client.Run{Limit: 100, Every: 600_000, Accounts: 10, Requests: 50}
	measured := client.Run{Limit: 100, Every: 600_000, Duration: 1000}
	for name, c := range map[string]struct {
		run      client.Run
		result   load.Result
		verified bool
	}{
		"the limit":               {hot, load.Result{Admitted: 100, Refused: 200, Seconds: 0.5}, true},
		"less than the limit":     {hot, load.Result{Admitted: 99, Refused: 201, Seconds: 0.5}, false},
		"more than the limit":     {hot, load.Result{Admitted: 101, Refused: 199, Seconds: 0.5}, false},
		"one has drained":         {hot, load.Result{Admitted: 101, Refused: 199, Seconds: 0.7}, true},
		"the limit was not tried": {hot, load.Result{Admitted: 100}, false},
		"a warm-up":               {warmup, load.Result{Admitted: 50}, true},
		"a refusal in a warm-up":  {warmup, load.Result{Admitted: 49, Refused: 1}, false},
		"all admitted":            {measured, load.Result{Calls: 9, Admitted: 10}, true},
		"a refusal":               {measured, load.Result{Calls: 9, Admitted: 9, Refused: 1, Verified: true}, false},
		"an error":                {measured, load.Result{Calls: 9, Admitted: 10, Errors: map[string]int64{"degraded": 1}}, false},
		"nothing measured":        {measured, load.Result{Admitted: 10}, false},
	} {
		if verify(c.run, &c.result); c.result.Verified != c.verified {
			t.Errorf("%s: %+v", name, c.result)
		}
	}
}

func TestCountsMustEqualAdmissions(t *testing.T) {
	for name, c := range map[string]struct {
		sums  []int64 // the last one stays
		err   error
		equal bool
	}{
		"equal":      {[]int64{7}, nil, true},
		"late":       {[]int64{5, 6, 7}, nil, true},
		"too few":    {[]int64{6}, nil, false},
		"too many":   {[]int64{8}, nil, false},
		"incomplete": {[]int64{7}, errors.New("incomplete"), false},
	} {
		tries := 0
		counted := func(context.Context) (int64, error) {
			tries++
			return c.sums[min(tries, len(c.sums))-1], c.err
		}
		if err := awaitCounted(t.Context(), counted, 7, 0); (err == nil) != c.equal {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSumUsageReadsAllPages(t *testing.T) {
	for last, complete := range map[string]bool{
		`{"usage":[{"used":4}],"incomplete":[]}`:                true,
		`{"usage":[{"used":4}],"incomplete":["node2 is away"]}`: false,
		`{"status":503}`: false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("after") == "a+b" {
				io.WriteString(w, last)
			} else {
				io.WriteString(w, `{"usage":[{"used":1},{"used":2}],"next":"a+b"}`)
			}
		}))
		sum, err := sumUsage(t.Context(), adminPort{address: server.Listener.Addr().String()})
		server.Close()
		if (err == nil) != complete || complete && sum != 7 {
			t.Errorf("%s: %d, %v", last, sum, err)
		}
	}
}
