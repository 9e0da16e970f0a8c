// Package english formats numbers, lists and spelling suggestions for messages.
package english

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Number returns a count with commas, such as 10,000.
func Number(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", Number(n/1000), n%1000)
}

// Plural returns a count with a regular noun, such as "2 lines".
func Plural(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return Number(n) + " " + noun
}

// Percent returns part as a percentage of all, with three significant digits.
func Percent(part, all int64) string {
	if part > 0 && part*100_000 < all {
		return "under 0.001%"
	}
	return fmt.Sprintf("%.3g%%", 100*float64(part)/float64(all))
}

// Duration returns a duration without its trailing zero units, such as 1h.
func Duration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}

// List joins words with commas, and the last two with a conjunction: "a, b or c".
func List(words []string, conjunction string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	last := len(words) - 1
	return strings.Join(words[:last], ", ") + " " + conjunction + " " + words[last]
}
