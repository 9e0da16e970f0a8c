// Package yamlsyntax parses YAML, and finds the line and a remedy for a syntax error.
package yamlsyntax

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxSearched is the size of the largest text that lineOf parses again.
const maxSearched = 256 << 10

// Mistake is a syntax error.
type Mistake struct {
	Line   int
	Cause  string
	Remedy string
}

// Parse returns up to two documents that are not empty, or the first mistake.
func Parse(text []byte) ([]*yaml.Node, *Mistake) {
	input := bytes.NewReader(text)
	documents, err := decode(byteReader{input})
	if err != nil {
		return nil, explain(text[:len(text)-input.Len()], err)
	}
	return documents, nil
}

// byteReader keeps the library from reading ahead, so that its position shows where an error is.
type byteReader struct{ io.Reader }

func (r byteReader) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(len(p), 1)]) }

// decode returns up to two documents that are not empty.
func decode(input io.Reader) (documents []*yaml.Node, err error) {
	for decoder := yaml.NewDecoder(input); err == nil && len(documents) < 2; {
		var n yaml.Node
		if err = decoder.Decode(&n); err == nil && n.Content[0].ShortTag() != "!!null" {
			documents = append(documents, &n)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return documents, err
}

var messagePrefix = regexp.MustCompile(`^yaml: (line \d+: )?`)

// explain converts the library's error to a Mistake, with its line and the usual remedy. read is the text that the library had
// read when it failed.
func explain(read []byte, err error) *Mistake {
	message, remedy := messagePrefix.ReplaceAllString(err.Error(), ""), "correct the YAML"
	for _, known := range []struct{ message, remedy string }{
		{"mapping values are not allowed", "indent names of one mapping alike, and put text with a colon in quotes"},
		{"expected key", "indent names of one mapping alike, and put text with brackets in quotes"},
		{"expected ','", "put commas between entries, and text with commas or brackets in quotes"},
		{"tab character", "indent with spaces"},
		{"expected ':'", "write a colon and a space after the name, as in limit: 60"},
		{"cannot start any token", "put the text in quotes"},
		{"unknown anchor", "define it further up with &, or put the text in quotes"},
		{"document start", "write one document, and indent names of one mapping alike"},
	} {
		if strings.Contains(message, known.message) {
			remedy = known.remedy
		}
	}
	return &Mistake{lineOf(read, err), message, remedy}
}

// lineOf returns the line of a syntax error. The library's own message often names the start of the enclosing mapping, hundreds
// of lines earlier. So lineOf searches for the shortest run of lines that fails with the same error. Each try parses the text
// again, so for a large text lineOf returns the last line read, which can be one token too late.
func lineOf(read []byte, err error) int {
	const lookahead = 2048 // more than the library reads past an error
	if len(read) > maxSearched {
		return 1 + bytes.Count(read[:len(read)-1], []byte("\n"))
	}
	lines := slices.Collect(bytes.Lines(read))
	skipped := bytes.Count(read[:max(0, len(read)-lookahead)], []byte("\n"))
	return skipped + 1 + sort.Search(len(lines)-skipped-1, func(i int) bool {
		_, again := decode(bytes.NewReader(bytes.Join(lines[:skipped+1+i], nil)))
		return again != nil && again.Error() == err.Error()
	})
}
