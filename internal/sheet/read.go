package sheet

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// A file may be UTF-8, UTF-16 with a byte order mark, or else Windows-1252. It may have commas, semicolons, tabs or
// "sep=", title rows, and empty rows and columns. An import treats what spreadsheets do to values in three ways:
//
//   - It reads numbers such as "10 000" and "10000.00", and dates such as "04.01.27" and "4-Jan-27". It reads
//     "04/02/2027" if other dates show the order.
//   - It warns of a name that may have been rewritten, such as "1-Mar" or "TRUE", and of a last row such as "Total (2
//     rows)".
//   - It refuses a value with two readings, such as "10.000", a rewritten ID such as "1.2E+17" or "MÃ¼ller", a row
//     "Total", an unknown column, and the same subject and name twice.

// maxTitleLines is how many lines may precede the header.
const maxTitleLines = 20

// These limits keep a wrong file from filling the memory. A cell takes far more memory than its separator takes in the file.
const (
	maxRow     = 1 << 20 // bytes of one row
	maxColumns = 16_384  // the limit of spreadsheets
)

var (
	errLongRow = errors.New("the row has more than 1 MiB; look for a quote that is unmatched, or for missing line breaks")
	errWideRow = errors.New("the row has more than 16,384 columns; delete the unused ones")
)

// ErrNoHeader means that none of the first lines is a header.
var ErrNoHeader = errors.New("no header")

// Reader reads the rows of a table.
type Reader struct {
	Header     []string // Header has the trimmed names of the columns. A column without a name has no values.
	HeaderLine int      // HeaderLine is the number of the header's line, from 1.
	Guessed    bool     // Guessed is true if the file is not Unicode, and is read as Windows-1252.

	csv  *csv.Reader
	body *body
}

// body is the text after the header. It ends early if a row is too long.
type body struct {
	text     string
	read     int  // read is the number of bytes of text that Read has returned.
	rowStart int  // rowStart is where the present row begins in text.
	isCut    bool // isCut says that a row has exceeded maxRow, so Read returns no more.
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	if b.isCut || b.read == len(b.text) {
		return 0, io.EOF
	}
	if b.read-b.rowStart > maxRow {
		b.isCut = true
		return 0, io.EOF
	}
	n := copy(p, b.text[b.read:])
	b.read += n
	return n, nil
}

// lineOfRow returns the line in which the present row begins, from 1.
func (b *body) lineOfRow() int {
	rest := strings.TrimLeft(b.text[b.rowStart:], "\r\n") // Package csv skips empty lines.
	return 1 + strings.Count(b.text[:len(b.text)-len(rest)], "\n")
}

// NewReader finds the encoding, the header and the separator of a file. The header is the first line for
// which isHeader is true, when it is split at commas, semicolons, tabs or bars. Earlier lines are titles.
func NewReader(data []byte, isHeader func(names []string) bool) (*Reader, error) {
	text, guessed, err := decode(data)
	if err != nil {
		return nil, err
	}
	if first, _, _ := strings.Cut(strings.TrimRight(text, "\r\n"), "\n"); strings.Contains(strings.TrimRight(first, "\r"), "\r") {
		// Excel's "CSV (Macintosh)" ends lines with \r.
		text = strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
	}
	separators := ",;\t|"
	for number := 1; number <= maxTitleLines+1 && text != ""; number++ {
		var line string
		line, text, _ = strings.Cut(text, "\n")
		if len(line) > maxRow {
			return nil, fmt.Errorf("line %d: %w", number, errLongRow)
		}
		if named, ok := strings.CutPrefix(strings.Trim(line, "\"\r"), "sep="); ok && len(named) == 1 {
			separators = named
		}
		for _, separator := range separators {
			names, err := newCSV(strings.NewReader(line), separator).Read()
			if len(names) > maxColumns {
				return nil, fmt.Errorf("line %d: %w", number, errWideRow)
			}
			for i := range names {
				names[i] = Cell(names[i]).Text()
			}
			if err == nil && isHeader(names) {
				rows := &body{text: text}
				return &Reader{Header: names, HeaderLine: number, Guessed: guessed, csv: newCSV(rows, separator), body: rows}, nil
			}
		}
	}
	return nil, ErrNoHeader
}

func newCSV(text io.Reader, separator rune) *csv.Reader {
	r := csv.NewReader(text)
	r.Comma, r.FieldsPerRecord, r.TrimLeadingSpace, r.ReuseRecord = separator, -1, separator != '\t', true
	return r
}

// decode returns a file as UTF-8, and whether it has guessed the encoding.
func decode(data []byte) (text string, guessed bool, err error) {
	if bytes.HasPrefix(data, []byte("PK\x03\x04")) || bytes.HasPrefix(data, []byte("\xd0\xcf\x11\xe0")) {
		return "", false, errors.New("this is a workbook or an archive; save the table as CSV")
	}
	var unmarked transform.Transformer = transform.Nop
	isUTF16 := bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
	if guessed = !isUTF16 && !utf8.Valid(data); guessed {
		if bytes.ContainsFunc(data, func(c rune) bool { return c >= utf8.RuneSelf && c != utf8.RuneError }) {
			return "", false, fmt.Errorf("line %d: the file is partly UTF-8, but this line is not; save it as CSV UTF-8", lineOf(data, utf8.RuneError))
		}
		unmarked = charmap.Windows1252.NewDecoder()
	}
	if data, _, err = transform.Bytes(unicode.BOMOverride(unmarked), data); err != nil {
		return "", false, err
	}
	if bytes.IndexByte(data, 0) >= 0 {
		return "", false, fmt.Errorf("line %d: this is binary, or UTF-16 without a byte order mark; save it as CSV UTF-8", lineOf(data, 0))
	}
	return strings.TrimSuffix(string(data), "\x1a"), guessed, nil // DOS ends files with that character.
}

func lineOf(data []byte, c rune) int {
	return 1 + bytes.Count(data[:bytes.IndexRune(data, c)], []byte("\n"))
}

// DecimalComma reports whether the file may come from a locale in which 10,000 means ten.
func (r *Reader) DecimalComma() bool { return r.csv.Comma == ';' }

// Next returns the next row that has a value, and its line. A row may have fewer cells than the header. At the end the
// error is io.EOF. Other errors name their line, and Next can go on after them. A row that is too long ends the table.
func (r *Reader) Next() (row []Cell, line int, err error) {
	for !r.body.isCut {
		r.body.rowStart = int(r.csv.InputOffset())
		cells, err := r.csv.Read()
		if r.body.isCut {
			line = r.HeaderLine + r.body.lineOfRow()
			return nil, line, fmt.Errorf("line %d: %w", line, errLongRow)
		}
		if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, r.HeaderLine + wrong.StartLine, fmt.Errorf(`line %d: a quote is unmatched; put the whole cell in quotes, and write "" for each quote in it`, r.HeaderLine+wrong.StartLine)
		}
		if err != nil {
			return nil, 0, io.EOF
		}
		if !slices.ContainsFunc(cells, func(cell string) bool { return !Cell(cell).IsEmpty() }) {
			continue
		}
		line, _ = r.csv.FieldPos(0)
		line += r.HeaderLine
		if row, err = r.row(cells); err != nil {
			return nil, line, fmt.Errorf("line %d: %w", line, err)
		}
		return row, line, nil
	}
	return nil, 0, io.EOF
}

func (r *Reader) row(cells []string) ([]Cell, error) {
	row := make([]Cell, min(len(cells), len(r.Header)))
	for i, cell := range cells {
		if r.csv.Comma == ',' && i > 0 && len(cell) == 3 && isDigits(cell) && len(cells[i-1]) <= 3 && isDigits(cells[i-1]) &&
			(cell == "000" || len(cells) != len(r.Header)) {
			return nil, fmt.Errorf("%[1]s,%[2]s is two cells; write %[1]s%[2]s, or put it in quotes", cells[i-1], cell)
		}
		if i < len(row) && r.Header[i] != "" {
			row[i] = Cell(cell)
		} else if !Cell(cell).IsEmpty() {
			return nil, fmt.Errorf("column %d has the value %.40q, but no name in line %d; if a cell contains %q, put it in quotes", i+1, cell, r.HeaderLine, r.csv.Comma)
		}
	}
	return row, nil
}

// Cell is the raw text of a cell, as it is in the file.
type Cell string

// IsEmpty reports whether the cell has only spaces.
func (c Cell) IsEmpty() bool { return strings.TrimSpace(string(c)) == "" }

// Text returns the cell without surrounding space. It undoes [Text], and the form ="007" of other programs.
func (c Cell) Text() string {
	s := unguardFormulas(string(c))
	if isGuarded(s) {
		return s[len(guard):]
	}
	s = strings.TrimSpace(s)
	if len(s) > 2 && strings.HasPrefix(s, `="`) && strings.HasSuffix(s, `"`) {
		return s[2 : len(s)-1]
	}
	return s
}
