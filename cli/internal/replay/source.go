package replay

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/text/encoding/unicode"
)

const (
	maxLine     = 128 << 10 // bytes
	maxProblems = 5         // unreadable lines that a report shows
	maxAdvised  = 200       // unreadable lines among which an error chooses the most telling
)

var (
	errLong   = fmt.Errorf("the line has %d KiB or more", maxLine>>10)
	errBinary = errors.New("binary data; unpack anything but gzip first")
)

// Log is an access log, plain or compressed with gzip.
type Log struct {
	Name string
	io.Reader
}

// source reads the entries of one log.
type source struct {
	name   string
	reader *bufio.Reader
	parser *parser
	values *valueReader // nil if the log has a request on each line

	line                                 int64
	entries, skipped, repeated, filtered int64
	problems                             []problem
	advice                               advice        // for a log without a readable line
	resolution                           time.Duration // divides all timestamps so far

	latest   int64 // time of the latest entry
	position int64 // the earlier time of the latest two, so that one wrong date does not move it
}

func newSource(log Log, p *parser) (*source, error) {
	r := bufio.NewReaderSize(log, maxLine)
	if startsWith(r, "\x1f\x8b") {
		plain, err := gzip.NewReader(r)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", printable(log.Name), err)
		}
		r = bufio.NewReaderSize(plain, maxLine)
	}
	if startsWith(r, "\xff\xfe") || startsWith(r, "\xfe\xff") { // as PowerShell redirects output
		r = bufio.NewReaderSize(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(r), maxLine)
	}
	if hasCRLineEnds(r) {
		r = bufio.NewReaderSize(crReader{r}, maxLine)
	}
	s := &source{name: printable(log.Name), reader: r, parser: new(*p), resolution: time.Second}
	if startsWithValues(r) {
		s.values = &valueReader{reader: r, line: 1}
	}
	return s, nil
}

func startsWith(r *bufio.Reader, magic string) bool {
	start, _ := r.Peek(len(magic)) // the next read fails, too
	return string(start) == magic
}

// next returns the next entry, or io.EOF.
func (s *source) next() (*entry, error) {
	for {
		line, err := s.readLine()
		switch {
		case err == errLong:
			s.skip(err)
		case err == io.EOF:
			return nil, s.end()
		case err != nil:
			return nil, fmt.Errorf("%s:%d: %w", s.name, s.line, err)
		default:
			if e := s.parse(line); e != nil {
				return e, nil
			}
		}
	}
}

// parse returns the entry of a line, or counts why it has none.
func (s *source) parse(line []byte) *entry {
	e, err := s.parser.parse(line)
	switch {
	case err == nil:
		e.source, e.line = s, s.line
		s.advance(e.at)
	case err == errNoRequest:
	case err == errRepeated:
		s.repeated++
	case err == errFiltered:
		s.filtered++
	case bytes.IndexByte(line, 0) >= 0:
		s.skip(errBinary)
	default:
		s.skip(err)
	}
	return e
}

// readLine returns a line that is valid until the next call.
func (s *source) readLine() ([]byte, error) {
	if s.values != nil {
		value, line, err := s.values.next()
		s.line = line
		return value, err
	}
	s.line++
	line, err := s.reader.ReadSlice('\n')
	var long error
	for err == bufio.ErrBufferFull {
		long = errLong
		_, err = s.reader.ReadSlice('\n')
	}
	if err == io.EOF && len(line) > 0 {
		err = nil
	}
	line = bytes.TrimLeft(line, "\x00") // left by logrotate's copytruncate
	return bytes.TrimRight(bytes.TrimPrefix(line, []byte("\ufeff")), "\r\n"), cmp.Or(err, long)
}

func (s *source) advance(at int64) {
	s.entries++
	s.position, s.latest = min(s.latest, at), at
	for at%int64(s.resolution) != 0 {
		s.resolution /= 1000
	}
}

func (s *source) skip(cause error) {
	if s.skipped++; s.skipped <= maxProblems {
		s.problems = append(s.problems, problem{s.name, s.line, cause.Error()})
	}
	if s.entries == 0 && s.skipped <= maxAdvised {
		if a := advise(cause); s.skipped == 1 || a.worth > s.advice.worth {
			s.advice, s.advice.line = a, s.line
		}
	}
}

// end returns io.EOF if the log has had an entry, and otherwise why not.
func (s *source) end() error {
	switch {
	case s.entries+s.filtered > 0:
		return io.EOF
	case s.repeated > 0:
		return fmt.Errorf("%s has no requests of clients, only error messages or calls to weir; turn on the access log", s.name)
	case s.skipped == 0:
		return fmt.Errorf("%s has no readable line: it is empty", s.name)
	}
	return fmt.Errorf("%s has no readable line; line %d: %s", s.name, s.advice.line, s.advice.text)
}
