package policy

import (
	"fmt"
	"strings"
	"time"

	"weir/leaky"
)

// ParseWindow returns a duration between 1ms and 366d. It is written as for
// [time.ParseDuration], but without sign, and optionally with days, such as 1d12h. Units can also be
// words, as in "1 minute", and have capitals, except for M, which may mean a month.
func ParseWindow(s string) (time.Duration, error) {
	const digits = "0123456789."
	var total time.Duration
	for rest := strings.TrimSpace(s); rest != ""; {
		unitAt := len(rest) - len(strings.TrimLeft(rest, digits))
		number, after := rest[:unitAt], rest[unitAt:]
		unit := after
		if end := strings.IndexAny(after, digits); end >= 0 {
			unit = after[:end]
		}
		rest = after[len(unit):]
		unit, factor := shortUnit(strings.TrimSpace(unit))
		part, err := time.ParseDuration(number + unit)
		// Compare before multiplying and adding, so that nothing overflows.
		if err != nil || unit == "" || part > leaky.MaxWindow || part*factor > leaky.MaxWindow-total {
			total = 0
			break
		}
		total += part * factor
	}
	if total < leaky.MinWindow {
		return 0, fmt.Errorf("policy: %q is no duration between 1ms and 366d", s)
	}
	return total, nil
}

// shortUnit returns a unit for [time.ParseDuration], and how many of it the word means.
func shortUnit(word string) (unit string, factor time.Duration) {
	switch strings.ToLower(word) {
	case "ms", "millisecond", "milliseconds":
		return "ms", 1
	case "s", "sec", "secs", "second", "seconds":
		return "s", 1
	case "min", "mins", "minute", "minutes":
		return "m", 1
	case "h", "hr", "hrs", "hour", "hours":
		return "h", 1
	case "d", "day", "days":
		return "h", 24
	case "w", "week", "weeks":
		return "h", 7 * 24
	}
	return word, 1
}
