package envoyfront

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc/status"

	"weir/internal/admission"
)

func TestCallWaitsForItsTurnAndCountsAfterItsDeadline(t *testing.T) {
	virtually(t, "- {key: a, rate_limit: {unit: hour, requests_per_unit: 5}}", func(w *world) {
		const descriptors = "a=1 | a=2 | a=3 | a=4 | a=5 | a=6" // of several holders
		q := admission.NewSized(1, func() bool { return false })
		running := q.Join(admission.Call{})
		w.front.config.Queue = q
		w.latency.Store(int64(time.Millisecond))
		ctx, cancel := context.WithTimeout(w.t.Context(), 20*time.Millisecond)
		defer cancel()
		_, err := w.client.ShouldRateLimit(ctx, w.request(descriptors))
		w.same("the first call", status.Code(err), "DeadlineExceeded")
		running.Finish()
		for _, s := range w.send(w.request(descriptors)).Statuses {
			w.same("left", s.LimitRemaining, "3")
		}
	})
}
