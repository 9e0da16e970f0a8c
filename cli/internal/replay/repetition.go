package replay

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"weir/internal/english"
)

// maxCopies bounds the work that one line can cause.
const maxCopies = 1_000_000

// repetition matches what a syslog daemon writes in place of equal lines. rsyslog adds their first 800 bytes.
var repetition = regexp.MustCompile(`^(?:last )?message repeated ([1-9]\d*) times(?:: \[(.*?)\]?)?$`)

var (
	errCopies  = fmt.Errorf("a line is repeated more than %s times", english.Number(maxCopies))
	errOmitted = errors.New("syslog has left out repeated lines, and does not say which; turn that off")
)

func isRepetition(line []byte) bool {
	return bytes.HasPrefix(line, []byte("message repeated ")) || bytes.HasPrefix(line, []byte("last message repeated "))
}

// readRepetition reads a line that stands for several.
func (p *parser) readRepetition(r *rawEntry, line []byte, wrappers int) error {
	match := repetition.FindSubmatch(line)
	if match == nil {
		return errFormat
	}
	times, err := strconv.ParseInt(string(match[1]), 10, 32)
	if err != nil || times*r.copies > maxCopies {
		return errCopies
	}
	r.copies *= times
	if match[2] == nil {
		return errOmitted
	}
	return p.read(r, match[2], wrappers)
}
