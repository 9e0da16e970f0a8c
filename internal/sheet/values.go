package sheet

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// amount matches digits, optionally in groups of thousands. They may end with a fraction of one or two zeros, which cannot be
// mistaken for a group.
var amount = regexp.MustCompile(`^\+?(\d+|[1-9]\d{0,2}(?:,\d{2,3})*,\d{3}|[1-9]\d{0,2}(?:\.\d{3})+|\d{1,3}(?:[ _'’\x{a0}\x{202f}\x{2009}]\d{3})+)([.,]00?)?$`)

// ParseAmount reads a whole number of 0 or more, such as 10000, 10,000, 10_000 or 10 000. It refuses
// 10.000, and with decimalComma also 10,000, because they may mean ten.
func ParseAmount(text string, decimalComma bool) (int64, error) {
	digits := strings.TrimSpace(text)
	if !isDigits(digits) {
		m := amount.FindStringSubmatch(digits)
		if m == nil || m[2] != "" && strings.Contains(m[1], m[2][:1]) {
			return 0, fmt.Errorf("%.40q is not a whole number of 0 or more; write all its digits, as in 10000", text)
		}
		digits = strings.Map(func(c rune) rune {
			if c < '0' || c > '9' {
				return -1
			}
			return c
		}, m[1])
		if m[2] == "" && (strings.Count(m[1], ".") == 1 || decimalComma && strings.Count(m[1], ",") == 1) {
			return 0, fmt.Errorf("%q may have a fraction or a separator of thousands; write %s if that is meant", text, digits)
		}
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%.40q is too large", text)
	}
	return n, nil
}
