package file

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// colon returns the source up to and including the colon that follows a key, possibly in a later line. It returns "" if no colon
// follows.
func (t *translator) colon() string {
	rest := strings.TrimLeft(t.rest, blank)
	for strings.HasPrefix(rest, "#") {
		_, rest, _ = strings.Cut(rest, "\n")
		rest = strings.TrimLeft(rest, blank)
	}
	if !strings.HasPrefix(rest, ":") {
		return ""
	}
	return t.rest[:len(t.rest)-len(rest)+1]
}

// scalar translates a value, or a key with its colon.
func (t *translator) scalar(column int) {
	at := len(t.out)
	if t.has(0, `"'`) {
		t.quoted()
	} else {
		t.plain()
	}
	colon := t.colon()
	if colon == "" || t.last == '?' || !t.has(len(colon), blank) && len(t.open) == 0 {
		t.indent(at, column)
		t.last = 0
		return
	}
	t.replace(len(colon), ": "+strings.Repeat("\n", strings.Count(colon, "\n")))
	if t.last = ':'; len(t.open) == 0 {
		t.parent = t.entry
		t.replace(0, strings.Repeat(" ", max(0, t.parent-(len(t.out)-t.start))))
	}
}

var quotedPattern = regexp.MustCompile(`^(?s:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')`)

// quoted translates a scalar in quotes.
func (t *translator) quoted() {
	source := quotedPattern.FindString(t.rest)
	if source == "" {
		t.addError(t.line, "the %c is never closed; add a %[1]c here or in an earlier line", t.rest[0])
		return
	}
	line, n, text := t.line, len(source), source[1:len(source)-1]
	switch {
	case strings.Contains(text, "\n"):
		t.keep(n)
	case source[0] == '\'':
		t.refer(n, scalar{strings.ReplaceAll(text, "''", "'"), yaml.SingleQuotedStyle})
	case !strings.Contains(text, `\`) || json.Unmarshal([]byte(source), &text) == nil:
		t.refer(n, scalar{text, yaml.DoubleQuotedStyle})
	default:
		t.keep(n)
	}
	if after := strings.TrimLeft(t.rest, " \t"); after != "" && !strings.Contains(":,]}#\n", after[:1]) {
		t.addError(line, "text follows a closing quote; put the whole value in one pair of quotes, and commas between values")
	}
}

// groupedPattern matches a value such as 1,000 in braces, where YAML sees two entries.
var groupedPattern = regexp.MustCompile(`^(\d+(?:,\d+)+)\s*[,}]`)

// plain translates a scalar without quotes.
func (t *translator) plain() {
	n := t.plainEnd()
	switch {
	case t.has(n, ":"): // The scalar is a key.
	case len(t.open) == 0:
		if end := t.continuation(); end > 0 {
			t.keep(end)
			return
		}
	case t.inside("{}") && t.last != ':':
		n = cmp.Or(strings.IndexByte(t.rest[1:n], ':')+1, n)
	case t.inside("{}") && t.has(n+1, "0123456789"):
		if m := groupedPattern.FindStringSubmatch(t.rest); m != nil {
			n = len(m[1])
		}
	}
	source := strings.TrimRight(t.rest[:n], blank)
	if source == "<<" || len(t.open) == 0 && t.has(0, "|>") {
		t.keep(len(source))
		return
	}
	text := strings.ReplaceAll(source, "\t", "")
	if breaks := strings.Count(source, "\n"); breaks > 0 {
		text = strings.Join(strings.Fields(source), " ")
		t.replace(0, strings.Repeat("\n", breaks))
	}
	t.refer(len(source), scalar{text: text})
}

// plainEnd returns the end of a scalar without quotes. Outside brackets, it returns the end of the scalar's first line.
func (t *translator) plainEnd() int {
	ends, mayBeKey := "\n", true
	if t.inside("[]") {
		ends = ",[]{}"
	} else if t.inside("{}") {
		ends, mayBeKey = ",[{}", t.last != ':'
	}
	for n := 1; n < len(t.rest); n++ {
		mayBeKey = mayBeKey || t.has(n, "\n")
		if t.has(n, ends) || mayBeKey && t.has(n, ":") && t.has(n+1, blank) || t.has(n, "#") && t.has(n-1, blank) {
			return n
		}
	}
	return len(t.rest)
}

// continuation returns the end of a scalar outside brackets, or 0 if it has only one line.
func (t *translator) continuation() (end int) {
	at := t.until("\n")
	for line := range strings.Lines(t.rest[at:]) {
		at += len(line)
		text := strings.TrimLeft(line, blank)
		if text == "" || text[0] == '#' && !t.has(0, "|>") {
			continue
		}
		if len(line)-len(strings.TrimLeft(line, " ")) <= t.parent {
			break
		}
		end = at
	}
	return end
}
