package proxy

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// maxTimeoutDigits is the most digits that a timeout of gRPC may have.
const maxTimeoutDigits = 8

// timeoutUnits are the units of gRPC's timeouts.
var timeoutUnits = map[string]time.Duration{
	"H": time.Hour, "M": time.Minute, "S": time.Second, "m": time.Millisecond, "u": time.Microsecond, "n": time.Nanosecond,
}

// longestDeductible is the longest timeout whose milliseconds fit into [maxTimeoutDigits]. It is more than a day.
const longestDeductible = 99_999_999 * time.Millisecond

// deductWait shortens the timeout of a call of gRPC or Connect by the time that the call has spent in the proxy. The
// application would otherwise keep working, and keep the call's slots, after the caller has given up.
func deductWait(h http.Header, waited time.Duration) {
	if waited < time.Millisecond {
		return
	}
	if millis, ok := millisLeft(h["Grpc-Timeout"], "", waited); ok {
		h.Set("Grpc-Timeout", millis+"m")
	}
	if millis, ok := millisLeft(h["Connect-Timeout-Ms"], "m", waited); ok {
		h.Set("Connect-Timeout-Ms", millis)
	}
}

// millisLeft returns the milliseconds that remain of the timeout in a header after a wait, and at least 1. impliedUnit is for a
// header that names no unit. ok is false unless the header has exactly one valid timeout, so that the application judges any
// other value.
func millisLeft(values []string, impliedUnit string, waited time.Duration) (millis string, ok bool) {
	if len(values) != 1 {
		return "", false
	}
	suffix := strings.TrimLeft(values[0], "0123456789")
	digits := strings.TrimSuffix(values[0], suffix)
	unit, isKnown := timeoutUnits[suffix+impliedUnit]
	n, _ := strconv.Atoi(digits)
	if !isKnown || n == 0 || len(digits) > maxTimeoutDigits {
		return "", false
	}
	if time.Duration(n) > longestDeductible/unit {
		return "", false
	}
	left := time.Duration(n)*unit - waited
	return strconv.FormatInt(max(left.Milliseconds(), 1), 10), true
}
