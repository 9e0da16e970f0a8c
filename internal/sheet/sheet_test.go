package sheet

import (
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// readAll returns the rows of a table with a column org, each after its line, or the error.
func readAll(file string) string {
	r, err := NewReader([]byte(file), func(names []string) bool { return len(names) > 1 && slices.Contains(names, "org") })
	var rows []string
	for err == nil {
		var row []Cell
		var line int
		if row, line, err = r.Next(); err == nil {
			row = append(row, "")
			rows = append(rows, fmt.Sprintf("%d:%s=%s", line, row[0].Text(), row[1].Text()))
		}
	}
	if err != io.EOF {
		return err.Error()
	}
	return strings.Join(rows, " ")
}

func TestReadsFilesOfSpreadsheets(t *testing.T) {
	utf16 := func(order unicode.Endianness, mark unicode.BOMPolicy) string {
		s, _ := unicode.UTF16(order, mark).NewEncoder().String("org\tn\r\nmüller\t5\r\n")
		return s
	}
	const binary = "this is binary, or UTF-16 without a byte order mark; save it as CSV UTF-8"
	for file, want := range map[string]string{
		"org,n\nmüller,5":                                "2:müller=5",
		"\ufefforg;n\r\nmüller;5\r\n":                    "2:müller=5",
		"org,n\rm\xfcller,5\r\x1a":                       "2:müller=5",
		utf16(unicode.LittleEndian, unicode.UseBOM):      "2:müller=5",
		utf16(unicode.BigEndian, unicode.UseBOM):         "2:müller=5",
		"sep=:\norg:n\na,b:5":                            "3:a,b=5",
		"Our \"plans, 2027;;\n\norg;n;;\n;;;\na;5;;\n;;": "5:a=5",
		" org , n\n a , \"10,000\"\n\"b\nc\",1\nd":       "2:a=10,000 3:b\nc=1 5:d=",
		"org,n\n'=1+1,'007\n's-Bosch,\"=\"\"007\"\"\"":   "2:=1+1=007 3:'s-Bosch=007",

		"":                            "no header",
		"a,5":                         "no header",
		"PK\x03\x04":                  "this is a workbook or an archive; save the table as CSV",
		"org,n\na,\x00":               "line 2: " + binary,
		"org,n\nmüller,1\nm\xfcller,": "line 3: the file is partly UTF-8, but this line is not; save it as CSV UTF-8",
		"org,n,note\na,10,500,":       "line 2: 10,500 is two cells; write 10500, or put it in quotes",
		"org,n,note\na,10,000":        "line 2: 10,000 is two cells; write 10000, or put it in quotes",
		"org,n\na,1,b":                `line 2: column 3 has the value "b", but no name in line 1; if a cell contains ',', put it in quotes`,
		"t\norg,n\na,1\n\"b,1\nc,1":   `line 4: a quote is unmatched; put the whole cell in quotes, and write "" for each quote in it`,

		utf16(unicode.LittleEndian, unicode.IgnoreBOM): "line 1: " + binary,
		utf16(unicode.BigEndian, unicode.IgnoreBOM):    "line 1: " + binary,
		"\ufefforg,n\nm\xfcller,5":                     "line 2: the file is partly UTF-8, but this line is not; save it as CSV UTF-8",
	} {
		if got := readAll(file); got != want {
			t.Errorf("%q: %q, want %q", file, got, want)
		}
	}
}

func TestFirstAccentMayBeInTheLastRow(t *testing.T) {
	text := "org,n\n" + strings.Repeat("acme,1\n", 20_000) + "Müller’s €,café"
	for _, e := range []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM, charmap.Windows1252,
		unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		file, err := e.NewEncoder().Bytes([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		got, guessed, err := decode(file)
		if got != text || guessed != (e == charmap.Windows1252) || err != nil {
			t.Errorf("%s: the text ends with %q; guessed: %t, %v", e, got[max(0, len(got)-30):], guessed, err)
		}
	}
}

func TestTextGuardsWhatSpreadsheetsChange(t *testing.T) {
	for _, s := range []string{"=1+1", "+1", "-1", "@x", "\t=1", " a", "007", "123456789012", "12e5", "1-2", "1.10", "'=1", "'1", "Total"} {
		if got := Text(s); got != "'"+s {
			t.Errorf("%q becomes %q", s, got)
		}
	}
	for _, s := range []string{"", "acme", "0", "1001", "a=b", "'s-Bosch", "3m", "192.0.2.1"} {
		if got := Text(s); got != s {
			t.Errorf("%q becomes %q", s, got)
		}
	}
}

func TestIDRefusesRewrittenCells(t *testing.T) {
	for _, c := range []Cell{"1.2E+17", "1,23457E+17", "1001.0", "1,001", "1.001", "12.345.678", "#NAME?", "Total"} {
		if id, err := c.ID(true); err == nil {
			t.Errorf("%q is the ID %q", c, id)
		}
	}
}

func TestParseAmount(t *testing.T) {
	for _, text := range []string{"1000000", " +1000000 ", "1,000,000", "10,00,000", "1.000.000", "1_000_000", "1 000 000", "1\u202f000\u202f000", "1'000'000", "1000000.0", "1,000,000.00", "1.000.000,00"} {
		if n, err := ParseAmount(text, true); n != 1_000_000 || err != nil {
			t.Errorf("%q: %d, %v", text, n, err)
		}
	}
	for _, text := range []string{"", "-1", "1.5", "1,5", "10.000", "0,000", "1,000,00", "10k", "1.2E+06", "$5", "5%", "9223372036854775808"} {
		if n, err := ParseAmount(text, false); err == nil {
			t.Errorf("%q is %d", text, n)
		}
	}
	n, _ := ParseAmount("10,000", false)
	_, err := ParseAmount("10,000", true)
	if got := fmt.Sprint(n, err); got != `10000 "10,000" may have a fraction or a separator of thousands; write 10000 if that is meant` {
		t.Error(got)
	}
}

func TestParseTime(t *testing.T) {
	for text, want := range map[string]string{
		"2027-01-04":                "2027-01-03T23:00:00Z",
		"04.01.2027":                "2027-01-03T23:00:00Z",
		"04.01.27":                  "2027-01-03T23:00:00Z",
		"31.12.27 9:00":             "2027-12-31T08:00:00Z",
		"14/01/27":                  "2027-01-13T23:00:00Z",
		"4-Jan-27":                  "2027-01-03T23:00:00Z",
		"2027-01-04 9:00":           "2027-01-04T08:00:00Z",
		"2027-01-04 09:00:00 UTC":   "2027-01-04T09:00:00Z",
		"2027-01-04 09:00:00+02":    "2027-01-04T07:00:00Z",
		"2027-01-04T09:00:00-05:00": "2027-01-04T14:00:00Z",
		"1/14/27 9:00 PM":           "2027-01-14T20:00:00Z",
		"14/01/2027":                "2027-01-13T23:00:00Z",
		"1/4/2027":                  `"1/4/2027" has two readings; write 2027-01-04 or 2027-04-01`,
		"27-01-28":                  `"27-01-28" has no clear year; write a date as in 2027-01-04`,
		"2027-02-30":                `"2027-02-30" is not a date; write for example 2027-01-04, or 2027-01-04T09:00:00+01:00`,
		"46391":                     `"46391" is not a date; write for example 2027-01-04, or 2027-01-04T09:00:00+01:00`,
	} {
		at, err := ParseTime(text, time.FixedZone("", 3600), 0)
		got := at.UTC().Format(time.RFC3339)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestOtherDatesOfAFileDecideTheOrder(t *testing.T) {
	for _, c := range []struct {
		text   string
		others []string
		want   string
	}{
		{"04/02/2027", []string{"15/01/2027"}, "2027-02-04"},
		{"04/02/2027", []string{"1/15/27", "2027-01-20"}, "2027-04-02"},
		{"28/01/27", []string{"15/01/27"}, "2027-01-28"},
		{"28/01/27", []string{"1/15/27"}, `"28/01/27" has no clear year; write a date as in 2027-01-04`},
		{"04/02/2027", []string{"15/01/2027", "1/15/2027"}, `"04/02/2027" has two readings; write 2027-04-02 or 2027-02-04`},
	} {
		var shown Order
		for _, other := range c.others {
			shown |= OrderOf(other)
		}
		at, err := ParseTime(c.text, time.UTC, shown)
		got := at.Format(time.DateOnly)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s beside %s: %s, want %s", c.text, c.others, got, c.want)
		}
	}
}

func TestDateIsTheFirstInstantOfItsDay(t *testing.T) {
	for input, want := range map[string]string{
		"America/Santiago 2027-09-05":    "2027-09-05T01:00:00-03:00", // midnight is skipped
		"America/Havana 2027-11-07":      "2027-11-07T00:00:00-04:00", // and repeated
		"Europe/Berlin 2027-03-28 02:30": "2027-03-28T03:00:00+02:00",
		"Europe/Berlin 2027-10-31 02:30": "2027-10-31T02:30:00+02:00",
		"Europe/Berlin 2027-10-31 03:30": "2027-10-31T03:30:00+01:00",
		"Pacific/Kiritimati 2027-01-04":  "2027-01-04T00:00:00+14:00",
	} {
		name, text, _ := strings.Cut(input, " ")
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		if at, err := ParseTime(text, zone, 0); at.Format(time.RFC3339) != want || err != nil {
			t.Errorf("%s: %s, %v; want %s", input, at, err, want)
		}
	}
}

func TestFormulaAfterASemicolonIsText(t *testing.T) {
	for s, want := range map[string]string{"x;=1+1;": "x;'=1+1;", `x;"@A1`: `x;'"@A1`, "=a; -b": "'=a;' -b", "x;'=1": "x;''=1", "a;b": "a;b"} {
		if got := Text(s); got != want {
			t.Errorf("%q becomes %q, want %q", s, got, want)
		}
	}
}

func TestMojibakeIsOnlyUTF8AsWindows1252(t *testing.T) {
	for c, want := range map[Cell]bool{
		"MÃ¼ller": true, "äº¬": true,
		"acme": false, "Müller": false, "SÃO": false, "'MÃ¼ller": false, "東京": false,
	} {
		if got := c.IsMojibake(); got != want {
			t.Errorf("%q: %t, want %t", c, got, want)
		}
	}
}

// No input is a panic, and every name returns from a file as it was written.
func FuzzSheet(f *testing.F) {
	for _, s := range []string{"=1+1", "''007", "a;b,\"c\"", "1.2E+17", "org;n\na;10.000", "1/14/27", `="x"`, "' a", "x;=1+1;", "x;'=1", "; -", "'MAR-1", "MÃ¼ller", "Summe", "1.001", "'x;=1"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		readAll(s)
		ParseAmount(s, false)
		ParseTime(s, time.UTC, 0)
		if s == "" || !utf8.ValidString(s) || strings.ContainsAny(s, "\x00\r") {
			return
		}
		var file strings.Builder
		csv.NewWriter(&file).WriteAll([][]string{{"org", "n"}, {Text(s), "1"}})
		if safe, err := Cell(SafeText(s)).ID(true); safe != s || err != nil {
			t.Errorf("%q returns from a safe file as %q, %v", s, safe, err)
		}
		id, err := Cell(Text(s)).ID(false)
		if got := readAll(file.String()); got != "2:"+s+"=1" || id != s || err != nil {
			t.Errorf("%q returns as %q, and as the ID %q, %v", s, got, id, err)
		}
	})
}
