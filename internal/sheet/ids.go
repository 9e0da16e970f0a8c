package sheet

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

var (
	// rewritten matches what a spreadsheet makes of a numeric ID, and its error values.
	rewritten = regexp.MustCompile(`^(\d([.,]\d+)?[eE]\+\d+|\d+[.,]0+|\d{1,3}(,\d{3})+|#(NAME\?|REF!|VALUE!|N/A|DIV/0!|NUM!|#+))$`)
	// groupedByDots matches a number with dots between its thousands, as in locales with a decimal comma. It does not match four
	// groups, which may be an IP address.
	groupedByDots = regexp.MustCompile(`^[1-9]\d{0,2}(\.\d{3}){1,2}$`)
	// retyped matches what a spreadsheet makes of names such as MAR-1, jan-2027, true and $5. A match may also be a real name.
	retyped = regexp.MustCompile(`^(\d\d?-` + months + `|` + months + `-\d\d|TRUE|FALSE|WAHR|FALSCH|VRAI|FAUX|[$€£][\d,]+\.00)$`)
	// formatted matches numbers such as 12 345, 1'001 and 1,00,001. Exports have such IDs without an apostrophe.
	formatted = regexp.MustCompile(`^[1-9](\d{0,2}([\p{Zs}'’]\d{3})+|\d?(,\d\d)+,\d{3})([.,]0+)?$`)
	// rowCount matches the last line of a database's output, such as (2 rows).
	rowCount = regexp.MustCompile(`^\(\d+ \pL+\)$`)
)

const months = `(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)`

// ID is like [Cell.Text], but refuses a cell whose identifier a spreadsheet seems to have rewritten. With decimalComma, that
// includes 1.001.
func (c Cell) ID(decimalComma bool) (string, error) {
	s := strings.TrimSpace(string(c))
	if isTotal(s) {
		return "", TotalError(s)
	}
	if s == "" || s[0] > '9' {
		return c.Text(), nil
	}
	if grouped := decimalComma && groupedByDots.MatchString(s); grouped || rewritten.MatchString(s) {
		return "", fmt.Errorf("%q looks like an ID that a spreadsheet has rewritten; format the column as text and enter the IDs again, or write '%[1]s if that is the ID", s)
	}
	return c.Text(), nil
}

// TotalError returns the error for the label of a row of sums.
func TotalError(label string) error {
	return fmt.Errorf("%q looks like a row of sums; delete the row, or write '%[1]s if that is the name", label)
}

// totals has the labels of a row of sums in the languages of spreadsheets, besides the labels of isTotal.
var totals = strings.Split("totals,subtotal,summe,gesamt,gesamtsumme,gesamtergebnis,ergebnis,total général,somme,total general,suma,total geral,soma,"+
	"totale,totale complessivo,somma,totaal,eindtotaal,summa,totalt,totalsumma,i alt,hovedtotal,yhteensä,razem,suma końcowa,celkem,celkový součet,"+
	"összesen,végösszeg,toplam,genel toplam,итого,общий итог,всего,合計,総計,集計,合计,总计,總計,합계,총합계", ",")

// MayBeTotal reports whether the cell is the label of a row of sums in some language. These labels can also be real names, so
// only the last row of a table should count as a sum.
func (c Cell) MayBeTotal() bool {
	label := strings.ToLower(strings.TrimRight(strings.TrimSpace(string(c)), " :"))
	return isTotal(label) || slices.Contains(totals, label)
}

// ResemblesTotal reports whether the cell is a count of rows, or the label of sums with more text, as in "Total (2 rows)".
func (c Cell) ResemblesTotal() bool {
	s := strings.TrimSpace(string(c))
	for i, r := range s {
		if strings.ContainsRune(" :(", r) && Cell(s[:i]).MayBeTotal() {
			return true
		}
	}
	return rowCount.MatchString(s)
}

// Retyped reports whether the cell looks like a name that a spreadsheet has read as a date, a truth value, a price or a
// number, or that has lost a character.
func (c Cell) Retyped() bool {
	s := strings.TrimSpace(string(c))
	if len(s) <= len("$1,000,000,000.00") && retyped.MatchString(s) {
		return true
	}
	return formatted.MatchString(s) || strings.ContainsRune(s, utf8.RuneError)
}

// IsMojibake reports whether a spreadsheet seems to have decoded the cell's UTF-8 as Windows-1252, which turns Müller into
// MÃ¼ller. It is false for a cell that begins with an apostrophe.
func (c Cell) IsMojibake() bool {
	saved, err := charmap.Windows1252.NewEncoder().String(string(c))
	return err == nil && saved != string(c) && utf8.ValidString(saved) && !strings.HasPrefix(saved, guard)
}

// Rounded reports whether the cell is a number with more than the 15 digits that spreadsheets keep, and
// if so, whether all further digits are 0.
func (c Cell) Rounded() (long, rounded bool) {
	const kept = 15
	long = len(c) > kept && isDigits(string(c))
	return long, long && strings.Trim(string(c[kept:]), "0") == ""
}
