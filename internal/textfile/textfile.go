// Package textfile reads secrets, tokens and certificates as editors and shells save them.
package textfile

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxSize is the most bytes that Read accepts. A bundle of all public CAs has about 200 KiB.
const maxSize = 4 << 20

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Read returns the text of a file in UTF-8, with \n as line end and without byte order marks. It converts UTF-16,
// which Windows PowerShell writes. The text of an empty file is not nil.
func Read(path string) ([]byte, error) { return ReadAtMost(path, maxSize) }

// ReadAtMost is [Read] for a file of up to that many bytes.
func ReadAtMost(path string, size int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, int64(size)+1))
	if err != nil {
		return nil, err
	}
	if len(data) > size {
		return nil, &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("the file is too large; at most %d MiB", size>>20)}
	}
	if data, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), data); err != nil {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	text := lineEnds.Replace(string(data))
	// Concatenated files, such as a certificate chain, have a byte order mark before each part.
	return []byte(strings.ReplaceAll(text, "\n\ufeff", "\n")), nil
}
