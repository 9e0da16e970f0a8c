package replay

import (
	"bufio"
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"regexp"
)

// valuesStart matches the start of a JSON array, or of an object that spans lines.
var valuesStart = regexp.MustCompile(`^\x{feff}?\s*(\[\s*[{"\]]|\{[ \t\r]*\n\s*")`)

func startsWithValues(r *bufio.Reader) bool {
	start, _ := r.Peek(64) // If this fails, so does the next read.
	return valuesStart.Match(start)
}

var errUnclosed = errors.New("the JSON object that begins here does not end")

// valueReader splits JSON arrays and indented objects into values, which stand for lines. It does not
// validate them, so a broken one need not end the log.
type valueReader struct {
	reader *bufio.Reader
	line   int64 // line is the line number of the next byte.
	value  []byte
}

// next returns a value that is valid until the next call, and the line on which it begins.
func (v *valueReader) next() (value []byte, line int64, err error) {
	var depth int
	var quoted, escaped bool
	v.value = v.value[:0]
	for done := false; !done; {
		c, err := v.reader.ReadByte()
		switch {
		case err == io.EOF && len(v.value) >= maxLine:
			return nil, line, errUnclosed
		case err == io.EOF && len(v.value) > 0:
			return v.value, line, nil
		case err != nil:
			return nil, v.line, err
		case c == '\n':
			v.line++
		}
		if len(v.value) == 0 {
			if line = v.line; bytes.IndexByte([]byte("[], \t\r\n\ufeff"), c) >= 0 {
				continue
			}
		}
		switch {
		case c == '\n':
			done = quoted || depth == 0 // no string spans lines
		case escaped:
			escaped = false
		case c == '"':
			quoted, done = !quoted, quoted && depth == 0
		case quoted:
			escaped = c == '\\'
		case c == '{':
			depth++
		case c == '}':
			depth--
			done = depth <= 0
		case c == ',':
			done = depth == 0
		}
		if len(v.value) < maxLine {
			v.value = append(v.value, c)
		}
	}
	if len(v.value) >= maxLine {
		return nil, line, errLong
	}
	if v.value[0] == '"' {
		if text, err := jsontext.AppendUnquote(nil, v.value); err == nil {
			return text, line, nil
		}
	}
	return v.value, line, nil
}
