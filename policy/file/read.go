package file

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// Read returns the source for [Parse]. It refuses a file of more than [MaxSource] bytes without
// reading the rest.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	source, err := io.ReadAll(io.LimitReader(f, MaxSource+1))
	if len(source) > MaxSource {
		return nil, Errors{{path, 1, fmt.Sprintf("the file is too large; write at most %d bytes", MaxSource)}}
	}
	return source, err
}

// fits reports whether the file is small enough, and adds an error if not. It estimates the
// number of items, because the YAML library allocates all of them before they can be counted.
func (r *reader) fits(source []byte) bool {
	items := 0
	for _, mark := range []string{",", "[", "{", "- ", "-\n", "? ", "?\n", ":\n"} {
		items += bytes.Count(source, []byte(mark))
	}
	switch {
	case len(source) > MaxSource:
		r.add(1, "the file has %d bytes; write at most %d", len(source), MaxSource)
	case max(items, bytes.Count(source, []byte(": "))) > maxValues/2:
		r.add(1, tooManyValues)
	default:
		return true
	}
	return false
}
