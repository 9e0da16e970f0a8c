package file

import (
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"weir/internal/yamlsyntax"
)

// parse returns the only document of a policy, with its aliases not expanded, or nil after an error. It also returns the text,
// unless the file is too large or cannot be decoded.
func (r *reader) parse(source []byte) (document *yaml.Node, text string) {
	if !r.fits(source) {
		return nil, ""
	}
	text, ok := r.decodeText(source)
	if !ok {
		return nil, ""
	}
	return r.document(text), text
}

// document returns the only document of a policy's text, or nil after an error.
func (r *reader) document(source string) *yaml.Node {
	t := translator{reader: r, rest: source, line: 1}
	if !t.translate() {
		return nil
	}
	documents, mistake := yamlsyntax.Parse(t.out)
	switch {
	case mistake != nil:
		r.addSyntax(mistake.Line, mistake.Cause, mistake.Remedy)
	case len(documents) == 0:
		r.addError(1, "the file is empty; write at least version: 1")
	case len(documents) > 1:
		r.addError(documents[1].Line, "a second YAML document begins here; write one document")
	default:
		if t.restore(documents[0]); len(r.errors) == 0 {
			return documents[0]
		}
	}
	return nil
}

func (r *reader) addSyntax(line int, message, remedy string) {
	if strings.HasPrefix(message, "exceeded max depth") {
		r.addError(line, tooDeep)
	} else {
		r.addError(line, "%s; %s", message, remedy)
	}
}

var lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// decodeText returns the source with \n as line break and without a byte order mark.
func (r *reader) decodeText(source []byte) (text string, ok bool) {
	text = lineBreaks.Replace(strings.TrimPrefix(string(source), "\ufeff"))
	if start := text[:min(4, len(text))]; strings.HasPrefix(start, "\xff\xfe") || strings.HasPrefix(start, "\xfe\xff") || strings.Count(start, "\x00") == 2 {
		r.addError(1, "the file is UTF-16, as Windows PowerShell writes it; save it as UTF-8")
		return "", false
	}
	number := 0
	for line := range strings.Lines(text) {
		if number++; !utf8.ValidString(line) || strings.Contains(line, "\x00") {
			r.addError(number, "a byte that is not UTF-8 text; save the file as UTF-8")
			return "", false
		}
	}
	return text, true
}

// blameLookalikes adds an error for an odd space or a typographic quote in or just before a line that has an error. Such
// characters come from web pages and word processors. They are no error by themselves, because notes may contain them.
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
				r.addError(number, oddSpace, c)
				return
			case strings.ContainsRune("“”„‘’", c):
				r.addError(number, "the line has the typographic quote %c; write straight quotes throughout the file", c)
				return
			}
		}
	}
}
