package sheet

import (
	"testing"
	"time"
)

func TestYearWithTwoDigitsIsInThisCentury(t *testing.T) {
	for text, want := range map[string]string{
		"01/01/99":             "2099-01-01T00:00:00Z",
		"01.01.99":             "2099-01-01T00:00:00Z",
		"1-Jan-99":             "2099-01-01T00:00:00Z",
		"31.12.69 09:00+01:00": "2069-12-31T09:00:00+01:00",
		"1.1.27":               "2027-01-01T00:00:00Z",
		"1.1.1999":             "1999-01-01T00:00:00Z",
	} {
		if got, err := ParseTime(text, time.UTC, 0); err != nil || got.Format(time.RFC3339) != want {
			t.Errorf("%s: got %s and %v, want %s", text, got, err, want)
		}
	}
}
