package main

import (
	"context"
	"fmt"
	"time"

	"weir/bench/compare/client"
	"weir/bench/internal/load"
)

// verify checks the result of a client's run, and sets its Verified. All requests must be answered and
// admitted, except that a run of one account must get exactly what its limit allows.
func verify(run client.Run, r *load.Result) {
	fault := func(format string, args ...any) { r.Faults = append(r.Faults, fmt.Sprintf(format, args...)) }
	answered := r.Admitted + r.Refused
	switch {
	case run.Requests > 0 && answered != int64(run.Requests):
		fault("%d of %d requests were answered", answered, run.Requests)
	case run.Requests == 0 && r.Calls == 0 && len(r.Faults) == 0:
		fault("nothing was answered while it was measured")
	case run.Accounts == 1:
		drained := int64(r.Seconds*1e6) / run.Every
		if r.Admitted < run.Limit || r.Admitted > run.Limit+drained {
			fault("one account was admitted %d times; right would be %d to %d", r.Admitted, run.Limit, run.Limit+drained)
		}
	case r.Refused > 0:
		fault("%d requests were refused", r.Refused)
	}
	r.Verified = len(r.Errors) == 0 && len(r.Faults) == 0
}

// awaitCounted returns an error unless the servers' monthly counts add up to the admitted requests. It tries
// several times, because weir lists a new customer only a moment later.
func awaitCounted(ctx context.Context, counted func(context.Context) (int64, error), admitted int64, pause time.Duration) (err error) {
	for range 10 {
		var sum int64
		if sum, err = counted(ctx); err == nil && sum == admitted {
			return nil
		} else if err == nil {
			err = fmt.Errorf("the monthly counts add up to %d, but %d requests were admitted", sum, admitted)
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
	return err
}
