package main

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/bench/internal/report"
)

// cellOf returns a column of the first row of a page's tables that begins with these cells.
func cellOf(page, column string, first ...string) string {
	at := -1 // the column's index in the current table
	for line := range strings.Lines(page) {
		cells := strings.Split(strings.Trim(line, "|\r\n"), "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		switch {
		case at < 0:
			at = slices.Index(cells, column)
		case at >= len(cells): // the table has ended
			at = -1
		case slices.Equal(cells[:min(len(first), at)], first):
			return cells[at]
		}
	}
	return notMeasured
}

// ratioOf returns the ratio in a row of the results, if they have that row.
func ratioOf(results, row string) (ratio float64, ok bool) {
	ratio, err := strconv.ParseFloat(strings.Trim(cellOf(results, "result", row), "*"+report.Times), 64)
	return ratio, err == nil
}

// figures are the formatted figures of the sides of one comparison.
type figures struct{ ring, primary, peer string }

// figuresPattern matches the note of [report.Ratio], without its commas.
var figuresPattern = regexp.MustCompile(`^([\d.]+) against ([\d.]+)`)

func figuresOf(results, row string, format func(float64) string) figures {
	side := func(row string, i int) string {
		found := figuresPattern.FindStringSubmatch(strings.ReplaceAll(cellOf(results, "figures", row), ",", ""))
		if found == nil {
			return notMeasured
		}
		value, _ := strconv.ParseFloat(found[i], 64)
		return format(value)
	}
	return figures{ring: side(row, 1), primary: side(withPrimary+row, 1), peer: side(row, 2)}
}
