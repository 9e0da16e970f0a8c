package weir

import (
	"context"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// statusClientClosed is nginx's status for a client that has left. gRPC gateways send it, too.
const statusClientClosed = 499

// visitor determines whether the sender of a request may have caused its failure. If it has, a refund would give it work for
// free.
type visitor struct {
	ctx          context.Context
	overHTTP     bool      // overHTTP is true in Limit. A deadline of ctx is then the server's, unless the visitor has sent one.
	deadline     time.Time // deadline comes from the request's headers. It is zero if they have none.
	disconnected bool      // disconnected is true if a write has failed. After its deadline, ctx no longer shows a disconnect.
}

func hasTimedOut(ctx context.Context) bool { return ctx.Err() == context.DeadlineExceeded }

func (v *visitor) hasLeft() bool {
	if v.disconnected || v.ctx.Err() == context.Canceled {
		return true
	}
	if v.overHTTP {
		return v.isOutOfTime()
	}
	// A call that has inherited the deadline may round it down, and fail before ctx ends.
	if deadline, ok := v.ctx.Deadline(); ok && time.Until(deadline) < time.Millisecond {
		return true
	}
	return v.ctx.Err() != nil
}

// isOutOfTime reports whether the deadline in the headers has passed. Outer middleware may have put it into ctx.
func (v *visitor) isOutOfTime() bool {
	if v.deadline.IsZero() {
		return false
	}
	return time.Until(v.deadline) <= 0 || hasTimedOut(v.ctx)
}

// mayHaveCaused reports whether the visitor may have brought a status about, by leaving or by its own deadline.
func (v *visitor) mayHaveCaused(status int) bool {
	if status == http.StatusOK || status >= statusClientClosed {
		return v.hasLeft()
	}
	return v.isOutOfTime() && !slices.Contains(denials, status)
}

// denials are the statuses that refund even after the deadline. An outsider could otherwise spend a customer's quota by sending a
// short timeout.
var denials = []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound}

var grpcUnits = map[string]time.Duration{
	"H": time.Hour, "M": time.Minute, "S": time.Second, "m": time.Millisecond, "u": time.Microsecond, "n": time.Nanosecond,
}

// deadlineOf returns the deadline that a caller of gRPC or Connect has chosen, or zero. The result is early by a tenth of the
// timeout and 100 ms, because the caller's clock has started before ours. A malformed timeout counts as passed, because a
// framework may read anything into it.
func deadlineOf(header http.Header, arrivedAt time.Time) time.Time {
	var timeouts []time.Duration
	for _, text := range header["Connect-Timeout-Ms"] {
		timeouts = append(timeouts, parseTimeout(text+"m"))
	}
	for _, text := range header["Grpc-Timeout"] {
		timeouts = append(timeouts, parseTimeout(text))
	}
	if timeouts == nil {
		return time.Time{}
	}
	return shortlyBefore(arrivedAt, slices.Min(timeouts))
}

// shortlyBefore returns the instant at which a tenth of a timeout and 100 ms are left.
func shortlyBefore(start time.Time, timeout time.Duration) time.Time {
	return start.Add(timeout/10*9 - 100*time.Millisecond)
}

// parseTimeout reads a timeout in the format of gRPC, such as 250m, or returns 0.
func parseTimeout(text string) time.Duration {
	unit := strings.TrimLeft(text, "0123456789")
	n, err := strconv.ParseInt(strings.TrimSuffix(text, unit), 10, 64)
	if err != nil || grpcUnits[unit] == 0 {
		return 0
	}
	return min(time.Duration(n), math.MaxInt64/grpcUnits[unit]) * grpcUnits[unit]
}

// failsWith200 reports whether a Content-Type is that of gRPC, gRPC-Web or a Connect stream.
func failsWith200(contentType string) bool {
	contentType = strings.ToLower(strings.TrimSpace(contentType))
	return strings.HasPrefix(contentType, "application/grpc") || strings.HasPrefix(contentType, "application/connect+")
}
