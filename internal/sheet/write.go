// Package sheet reads CSV as spreadsheets save it, and writes CSV that they open safely. It also reads
// amounts and times as people type them. Input that has two readings is an error, never a guess.
package sheet

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// guard is the prefix that makes a spreadsheet keep a cell as text.
const guard = "'"

// ByteOrderMark makes a spreadsheet read a file as UTF-8. Scripts would take it for a part of the first column's name.
const ByteOrderMark = "\ufeff"

// Text returns the cell for a name or a note, to be written with encoding/csv. It puts an apostrophe before
// what a spreadsheet would run as a formula, such as =1+1, or rewrite as a number or a date, such as 007.
// [Cell.Text] removes it again.
func Text(s string) string {
	if isGuarded(s) || isFragile(s) {
		s = guard + s
	}
	return guardFormulas(s)
}

// SafeText is [Text] for a file that only spreadsheets and imports read. It guards every text that a spreadsheet in any language
// might change, such as MAR-1, true or $5.
func SafeText(s string) string {
	if isGuarded(s) || isFragile(s) || mayChange(s) {
		s = guard + s
	}
	return guardFormulas(s)
}

// isGuarded reports whether s begins with an apostrophe that is a guard. In 's-Hertogenbosch, for example, the apostrophe is part
// of the text.
func isGuarded(s string) bool {
	rest := strings.TrimLeft(s, guard)
	return rest != s && (isFragile(rest) || mayChange(rest))
}

var truthValues = strings.Fields("true false wahr falsch vrai faux verdadero falso vero verdadeiro waar onwaar sant falskt prawda fałsz истина ложь")

// mayChange reports whether a spreadsheet in some language may read s as a value, or an import may mistake s for mojibake or for
// a row of sums.
func mayChange(s string) bool {
	if strings.ContainsFunc(s, unicode.IsDigit) || slices.Contains(truthValues, strings.ToLower(s)) {
		return true
	}
	return Cell(s).IsMojibake() || Cell(s).MayBeTotal()
}

// innerFormula matches a formula after a semicolon, with the apostrophes before it. In a locale where semicolons separate cells,
// a spreadsheet begins a new cell there, even inside quotes.
var innerFormula = regexp.MustCompile(`;('*)([\s"]*[=+\-@＝＋－＠])`)

func guardFormulas(s string) string {
	if !strings.Contains(s, ";") {
		return s
	}
	return innerFormula.ReplaceAllString(s, ";'$1$2")
}

func unguardFormulas(s string) string {
	if !strings.Contains(s, ";'") {
		return s
	}
	return innerFormula.ReplaceAllStringFunc(s, func(found string) string { return strings.Replace(found, ";'", ";", 1) })
}

// numeric matches what spreadsheets read as a number, a date or a time.
var numeric = regexp.MustCompile(`^(\d*[.,]?\d+[eE][+-]?\d+|\d*[.,]\d+%?|\d+%|\d{1,3}(,\d{3})+|\d+([/:-]\d+){1,2}|\d+\.\d+\.\d+)$`)

// maxPlainDigits is the length of the longest number that spreadsheets save without an exponent.
const maxPlainDigits = 11

// isFragile reports whether s may not survive a spreadsheet and [Cell.ID].
func isFragile(s string) bool {
	switch {
	case s == "":
		return false
	case s != strings.TrimSpace(s), strings.IndexAny(s, "=+-@#＝＋－＠") == 0, isTotal(s):
		return true
	case isDigits(s):
		return len(s) > maxPlainDigits || len(s) > 1 && s[0] == '0'
	}
	return s[0] <= '9' && numeric.MatchString(s)
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// isTotal reports whether s is the label of a row of sums.
func isTotal(s string) bool {
	return strings.EqualFold(s, "total") || strings.EqualFold(s, "grand total") || strings.EqualFold(s, "sum")
}
