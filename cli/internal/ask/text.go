package ask

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"weir/internal/english"
)

// printable escapes the characters that could command a terminal or mislead its reader: control characters, and characters that
// change the direction of writing. If the text is compact JSON, it keeps its meaning.
func printable(text string) string {
	text = strings.ToValidUTF8(text, string(utf8.RuneError))
	var b strings.Builder
	for _, c := range text {
		if isUnsafeRune(c) {
			fmt.Fprintf(&b, `\u%04x`, c)
		} else {
			b.WriteRune(c)
		}
	}
	return b.String()
}

// PrintableLines is a writer for lines of JSON. It escapes the characters that could command a terminal or mislead its reader.
type PrintableLines struct{ To io.Writer }

// Write writes one whole line.
func (p PrintableLines) Write(line []byte) (int, error) {
	if _, err := io.WriteString(p.To, printable(strings.TrimSuffix(string(line), "\n"))+"\n"); err != nil {
		return 0, err
	}
	return len(line), nil
}

func isUnsafeRune(c rune) bool {
	return unicode.IsControl(c) || unicode.Is(unicode.Bidi_Control, c) || c == '\u2028' || c == '\u2029'
}

// table is text in columns. The first row holds their names.
type table struct {
	numbers []bool // numbers says for each column whether it has numbers, which are right-aligned.
	rows    [][]string
	widths  []int // widths has the widths of the columns so far. Rows that are written later keep them.
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

// write appends the table, without trailing spaces.
func (t *table) write(b *strings.Builder) {
	if t.widths == nil {
		t.widths = make([]int, len(t.numbers))
	}
	widths := t.widths
	for _, row := range t.rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	for _, row := range t.rows {
		var line strings.Builder
		for i, cell := range row {
			gap := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell))
			if t.numbers[i] {
				cell, gap = gap+cell, ""
			}
			line.WriteString(cell + gap + "  ")
		}
		b.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}
}

// instant returns a time of day on this machine's clock, with the date if that is not today's.
func instant(t, now time.Time) string {
	t, now = t.Local(), now.Local()
	if t.YearDay() == now.YearDay() && t.Year() == now.Year() {
		return t.Format("15:04:05 MST")
	}
	return t.Format("2006-01-02 15:04:05 MST")
}

// wait returns a duration for people, such as 1h 5m. It rounds up to a second, and from a day on to the nearest minute.
func wait(seconds float64) string {
	const day = 24 * 3600
	rest := int64(math.Ceil(seconds))
	if rest >= day {
		rest = 60 * int64(math.Round(seconds/60))
	}
	var parts []string
	for _, unit := range []struct {
		name    string
		seconds int64
	}{{"d", day}, {"h", 3600}, {"m", 60}, {"s", 1}} {
		if rest >= unit.seconds {
			parts = append(parts, fmt.Sprint(rest/unit.seconds, unit.name))
			rest %= unit.seconds
		}
	}
	return cmp.Or(strings.Join(parts, " "), "0s")
}

// enumerate joins words to a list such as "a, b and c".
func enumerate(words []string) string {
	return english.List(words, "and")
}
