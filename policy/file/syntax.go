package file

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// document returns the only document of a policy, or nil after an error.
func (r *reader) document(source string) *value {
	t := translator{reader: r, rest: source, line: 1}
	if !t.translate() {
		return nil
	}
	input := bytes.NewReader(t.out)
	documents, err := decode(byteReader{input})
	switch {
	case err != nil:
		r.syntaxError(t.out[:len(t.out)-input.Len()], err)
	case len(documents) == 0:
		r.add(1, "the file is empty; write at least version: 1")
	case len(documents) > 1:
		r.add(documents[1].Line, "a second YAML document begins here; write one document")
	default:
		if t.restore(documents[0]); len(r.errors) == 0 {
			return (&expander{reader: r, isPolicy: true}).root(documents[0])
		}
	}
	return nil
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

// syntaxError adds an error that the library found after reading so much, and what usually helps.
func (r *reader) syntaxError(read []byte, err error) {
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
	r.addSyntax(lineOf(read, err), message, remedy)
}

func (r *reader) addSyntax(line int, message, remedy string) {
	if strings.HasPrefix(message, "exceeded max depth") {
		r.add(line, tooDeep)
	} else {
		r.add(line, "%s; %s", message, remedy)
	}
}

// lineOf returns the first line with which the library fails like this. Its own message often
// names the start of the enclosing mapping, hundreds of lines earlier. Each try parses the file again,
// so in a large one lineOf returns the last line read, which can be a token too late.
func lineOf(read []byte, err error) int {
	const lookahead = 2048 // more than the library reads past an error
	if len(read) > MaxSource/16 {
		return 1 + bytes.Count(read[:len(read)-1], []byte("\n"))
	}
	lines := slices.Collect(bytes.Lines(read))
	skipped := bytes.Count(read[:max(0, len(read)-lookahead)], []byte("\n"))
	return skipped + 1 + sort.Search(len(lines)-skipped-1, func(i int) bool {
		_, again := decode(bytes.NewReader(bytes.Join(lines[:skipped+1+i], nil)))
		return again != nil && again.Error() == err.Error()
	})
}

var lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// decodeText returns the source with \n as line break and without a byte order mark.
func (r *reader) decodeText(source []byte) (text string, ok bool) {
	text = lineBreaks.Replace(strings.TrimPrefix(string(source), "\ufeff"))
	if start := text[:min(4, len(text))]; strings.HasPrefix(start, "\xff\xfe") || strings.HasPrefix(start, "\xfe\xff") || strings.Count(start, "\x00") == 2 {
		r.add(1, "the file is UTF-16, as Windows PowerShell writes it; save it as UTF-8")
		return "", false
	}
	number := 0
	for line := range strings.Lines(text) {
		if number++; !utf8.ValidString(line) || strings.Contains(line, "\x00") {
			r.add(number, "a byte that is not UTF-8 text; save the file as UTF-8")
			return "", false
		}
	}
	return text, true
}

// blameLookalikes names a character from a web page or word processor, if there is one in or just
// before a line with an error. By itself it is no error: notes may have it.
func (r *reader) blameLookalikes(source string) {
	failed := map[int]bool{}
	for _, p := range slices.Backward(r.errors) {
		if p.File != r.file {
			break
		}
		failed[p.Line] = true
	}
	if len(failed) == 0 {
		return
	}
	number := 0
	for line := range strings.Lines(source) {
		if number++; !failed[number] && !failed[number+1] {
			continue
		}
		line, _, _ = strings.Cut(line, " #")
		for _, c := range line {
			switch {
			case isOddSpace(c):
				r.add(number, oddSpace, c)
				return
			case strings.ContainsRune("“”„‘’", c):
				r.add(number, "the line has the typographic quote %c; write straight quotes throughout the file", c)
				return
			}
		}
	}
}
