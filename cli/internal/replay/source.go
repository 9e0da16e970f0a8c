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

	"weir/internal/english"
)

const (
	maxLine     = 128 << 10 // maxLine bounds the bytes of a line.
	maxProblems = 5         // maxProblems bounds the unreadable lines that a report shows.
	maxAdvised  = 200       // maxAdvised bounds the unreadable lines among which an error chooses the most helpful one.

	// A log must have a request within its first lines and bytes.
	maxLinesBefore = 1_000_000
	maxBytesBefore = 64 << 20
)

var (
	errLong   = fmt.Errorf("the line has %d KiB or more", maxLine>>10)
	errBinary = errors.New("binary data; unpack anything but gzip first")

	errNoStart = fmt.Errorf("no request in its first %s lines or %d MiB", english.Number(maxLinesBefore), maxBytesBefore>>20)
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
	values *valueReader // values is nil if the log has a request on each line.

	line                                 int64
	entries, skipped, repeated, filtered int64
	outgoing                             int64
	problems                             []problem
	advice                               advice        // advice is the best advice so far, in case the log has no readable line.
	resolution                           time.Duration // resolution divides all timestamps so far.

	latest   int64 // latest is the time of the latest entry, in Unix nanoseconds.
	position int64 // position is the earlier time of the latest two entries, so that one wrong date does not move it.

	again       entry // again is the entry of a line that stands for several requests.
	copies      int64 // copies is how many more times next must return the entry in again.
	ambiguities ambiguities
}

// preambleLimiter is a log that fails if too much of it comes before the first request.
type preambleLimiter struct {
	io.Reader
	source *source
	read   int64
}

func (r *preambleLimiter) Read(p []byte) (int, error) {
	if r.read > maxBytesBefore && !r.source.hasRequests() {
		return 0, errNoStart
	}
	n, err := r.Reader.Read(p)
	r.read += int64(n)
	return n, err
}

func (s *source) hasRequests() bool { return s.entries+s.filtered > 0 }

// newSource detects the compression, the encoding and the line ends of a log.
func newSource(log Log, p *parser) (*source, error) {
	s := &source{name: printable(log.Name), parser: new(*p), resolution: time.Second}
	r := bufio.NewReaderSize(&preambleLimiter{Reader: log, source: s}, maxLine)
	if startsWith(r, "\x1f\x8b") {
		plain, err := gzip.NewReader(r)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", printable(log.Name), err)
		}
		r = bufio.NewReaderSize(&preambleLimiter{Reader: plain, source: s}, maxLine)
	}
	if startsWith(r, "\xff\xfe") || startsWith(r, "\xfe\xff") { // as PowerShell redirects output
		r = bufio.NewReaderSize(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(r), maxLine)
	}
	if hasCRLineEnds(r) {
		r = bufio.NewReaderSize(crReader{r}, maxLine)
	}
	s.reader = r
	if startsWithValues(r) {
		s.values = &valueReader{reader: r, line: 1}
	}
	return s, nil
}

func startsWith(r *bufio.Reader, magic string) bool {
	start, _ := r.Peek(len(magic)) // If this fails, so does the next read.
	return string(start) == magic
}

// next returns the next entry, or io.EOF.
func (s *source) next() (*entry, error) {
	if s.copies > 0 {
		s.copies--
		s.advance(s.again.at)
		return new(s.again), nil
	}
	for {
		line, err := s.readLine()
		switch {
		case err == errNoStart, s.line > maxLinesBefore && !s.hasRequests():
			return nil, s.giveUp()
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
	r := &s.parser.raw
	switch {
	case err == nil:
		e.source, e.line = s, s.line
		s.advance(e.at)
		s.ambiguities.add(r)
		if s.copies = r.copies - 1; s.copies > 0 {
			s.again = *e
		}
	case err == errNoRequest:
	case err == errRepeated:
		s.repeated += r.copies
	case err == errOutgoing:
		s.outgoing += r.copies
	case err == errFiltered:
		s.filtered += r.copies
	case bytes.IndexByte(line, 0) >= 0:
		s.skip(errBinary)
	default:
		s.skip(err)
		s.skipped += r.copies - 1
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
	if s.skipped++; len(s.problems) < maxProblems {
		s.problems = append(s.problems, problem{s.name, s.line, cause.Error()})
	}
	if s.entries == 0 && s.skipped <= maxAdvised {
		if a := advise(cause); s.skipped == 1 || a.worth > s.advice.worth {
			s.advice, s.advice.line = a, s.line
		}
	}
}

// giveUp returns the error for a log whose start has no request.
func (s *source) giveUp() error {
	err := fmt.Errorf("%s has %w; if requests follow, remove what comes before them", s.name, errNoStart)
	if s.skipped == 0 {
		return err
	}
	return fmt.Errorf("%w\nLine %d: %s", err, s.advice.line, s.advice.text)
}

// end returns io.EOF if the log has had an entry, and otherwise why not.
func (s *source) end() error {
	switch {
	case s.hasRequests():
		return io.EOF
	case s.outgoing > 0:
		return fmt.Errorf("%s has no requests of clients, only outgoing calls of a sidecar; "+
			"replay the log of the service that they reach", s.name)
	case s.repeated > 0:
		return fmt.Errorf("%s has no requests of clients, only error messages, subrequests or calls to weir; turn on the access log", s.name)
	case s.skipped == 0:
		return fmt.Errorf("%s has no readable line: it is empty", s.name)
	}
	return fmt.Errorf("%s has no readable line; line %d: %s", s.name, s.advice.line, s.advice.text)
}
