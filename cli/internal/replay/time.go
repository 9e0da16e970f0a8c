package replay

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// maxDuration is longer than any request. A larger number is something else, such as a timestamp.
const maxDuration = 30 * 24 * time.Hour

// arrival returns the Unix nanoseconds at which a request arrived, as far as its line shows.
func (p *parser) arrival(r *rawEntry) (int64, error) {
	r.applyLoggedTime(p.LoggedTime)
	at, err := p.instant(r.stamp)
	if err != nil || r.took == 0 {
		return at, err
	}
	r.duration = r.took
	if at%int64(time.Second) == 0 && inWholeSeconds(r.stamp) { // The arrival cannot be more exact than the timestamp.
		r.duration = r.duration.Round(time.Second)
	}
	if r.isArrival {
		return at, nil
	}
	return max(at-int64(r.duration), 0), nil
}

// applyLoggedTime decides whether the time of a line is the arrival. given is the value of --logged-time.
func (r *rawEntry) applyLoggedTime(given string) {
	if given != "" {
		r.mayBeArrival = false
	}
	if given == "arrival" || r.mayBeArrival {
		r.isArrival = true
		r.mayBeEnd = false
	}
}

func inWholeSeconds(stamp string) bool {
	hasFraction := strings.Contains(stamp, ".") || strings.Contains(stamp, ",")
	return !hasFraction && (strings.Contains(stamp, ":") || len(stamp) <= 10)
}

// setDuration stores text as the request's duration, and reports whether it is one.
func (r *rawEntry) setDuration(text string, unit time.Duration) bool {
	d, ok := parseDuration(text, unit)
	if ok {
		r.took = d
		r.mayBeEnd = false
	}
	return ok
}

var units = map[string]time.Duration{"s": time.Second, "ms": time.Millisecond, "us": time.Microsecond, "ns": time.Nanosecond}

func hasUnit(duration string) bool { return strings.HasSuffix(duration, "s") }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isWholeNumber(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c < '0' || c > '9' })
}

// parseDuration reads a number of units, or a duration such as 20ms.
func parseDuration(text string, unit time.Duration) (time.Duration, bool) {
	if n, err := strconv.ParseFloat(text, 64); err == nil {
		n *= float64(unit)
		return time.Duration(n + 0.5), n >= 0 && n <= float64(maxDuration)
	}
	d, err := time.ParseDuration(text)
	return d, err == nil && d >= 0 && d <= maxDuration
}

// instant returns the Unix nanoseconds of a timestamp.
func (p *parser) instant(stamp string) (int64, error) {
	if stamp != p.stamp || stamp == "" {
		t, ok := parseTime(stamp)
		if !ok {
			return 0, fmt.Errorf("the time %.40q is not RFC 3339, Unix time or like 02/Jan/2006:15:04:05 -0700", stamp)
		}
		if year := t.UTC().Year(); year < 1970 || year > 2095 {
			return 0, fmt.Errorf("the time %.40q is not between 1970 and 2095", stamp)
		}
		p.stamp, p.at = stamp, t.UnixNano()
	}
	return p.at, nil
}

// layouts all accept fractions of a second. A time without an offset is in UTC.
var layouts = []string{
	time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05",
	"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05 Z0700", time.DateTime, "2006/01/02 15:04:05",
}

// hasBrackets reports whether a timestamp is as Apache's %t writes it, also into JSON.
func hasBrackets(stamp string) bool {
	return strings.HasPrefix(stamp, "[") && strings.HasSuffix(stamp, "]")
}

func parseTime(stamp string) (time.Time, bool) {
	if hasBrackets(stamp) {
		stamp = stamp[1 : len(stamp)-1]
	}
	if !strings.Contains(stamp, ":") {
		return parseUnix(stamp)
	}
	if strings.IndexByte(stamp, '/') == 2 {
		layout := "02/Jan/2006:15:04:05 -0700"
		if !strings.Contains(stamp, " ") { // HAProxy
			layout = "02/Jan/2006:15:04:05"
		}
		t, err := time.ParseInLocation(layout, stamp, time.UTC)
		return t, err == nil
	}
	for _, layout := range layouts {
		if t, err := time.ParseInLocation(layout, stamp, time.UTC); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// parseUnix reads seconds, milliseconds, microseconds or nanoseconds, depending on the number of digits.
// It reads them as a duration since 1970, because a float64 would lose the last ones.
func parseUnix(number string) (time.Time, bool) {
	if strings.ContainsAny(number, "eE") {
		if f, err := strconv.ParseFloat(number, 64); err == nil {
			number = strconv.FormatFloat(f, 'f', -1, 64)
		}
	}
	whole, _, _ := strings.Cut(number, ".")
	unit := [...]string{"s", "ms", "us", "ns"}[min(max(len(whole)-8, 0)/3, 3)]
	d, err := time.ParseDuration(number + unit)
	return time.Unix(0, int64(d)), err == nil && strings.Trim(number, "0123456789.") == ""
}
