package file

import (
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// translator rewrites the text of a policy into YAML that the library can parse. Line numbers stay the same.
//
// The library reads YAML 1.1. Policies can also have [search?fulltext], {limit:5}, all escapes of
// JSON, tabs as padding, any character in a comment, and names of over 1024 bytes. So the
// translator drops comments and replaces scalars by references. The structure is left to the library.
type translator struct {
	*reader          // reader collects the errors.
	rest    string   // rest is the part of the source that is not translated yet.
	out     []byte   // out is the translation so far.
	scalars []scalar // scalars has the replaced scalars. The number in a reference is an index into it.
	line    int      // line is the number of the current line.
	start   int      // start is the offset in out at which the current line begins, from which columns are computed.
	// parent is the column of the latest key or dash outside brackets. Only lines that are indented further continue a scalar.
	parent int
	// entry is the column of the latest token that follows no anchor in its line, so that a key's column is that of its anchor. It
	// becomes parent if the token is a key, and is -1 after a line break.
	entry int
	// last is the first byte of the previous token, or 0 if that was a scalar. After a key, it is the colon.
	last byte
	open []bracket // open has the brackets that are not closed yet, the innermost last.
}

// scalar is a key or a value that the translator has replaced by a reference, and restores after parsing.
type scalar struct {
	text  string     // text is the scalar without its quotes and escapes.
	style yaml.Style // style says which quotes it had, if any. A quoted scalar stays text even if it looks like a number.
}

// bracket is an opening bracket that is not closed yet.
type bracket struct {
	pair string // pair is "[]" or "{}".
	line int    // line is where the bracket opens, for the error if it is never closed.
}

// reference precedes the index of a replaced scalar. It is a character from Unicode's private use area.
const reference = "\ue000"

// translate translates the whole source into out. If it fails, it adds an error and returns false.
func (t *translator) translate() bool {
	for t.rest != "" && len(t.errors) == 0 {
		t.next()
		if len(t.open) > maxDepth {
			t.addError(t.line, tooDeep)
		} else if len(t.scalars) > maxValues {
			t.addError(t.line, tooManyValues)
		}
	}
	if n := len(t.open); n > 0 && len(t.errors) == 0 {
		b := t.open[n-1] // The library would blame a later line.
		t.addError(b.line, "the %c is never closed; add a %c", b.pair[0], b.pair[1])
	}
	return len(t.errors) == 0
}

// restore replaces the references in a tree by their scalars.
func (t *translator) restore(n *yaml.Node) {
	if number, ok := strings.CutPrefix(n.Value, reference); ok && n.Style&^yaml.TaggedStyle == 0 {
		if i, err := strconv.Atoi(number); err == nil && uint(i) < uint(len(t.scalars)) {
			n.Value, n.Style = t.scalars[i].text, n.Style|t.scalars[i].style
		} else { // The library has joined the reference with the next scalar.
			t.addError(n.Line, "two values follow each other; put a comma between them, or a colon and a space")
		}
	}
	for _, child := range n.Content {
		t.restore(child)
	}
}

// replace writes text in place of the next n bytes.
func (t *translator) replace(n int, text string) {
	if i := strings.LastIndexByte(text, '\n'); i >= 0 {
		t.line, t.start = t.line+strings.Count(text, "\n"), len(t.out)+i+1
	}
	t.out, t.rest = append(t.out, text...), t.rest[n:]
}

func (t *translator) keep(n int) { t.replace(n, t.rest[:n]) }

// refer stores a scalar, and writes a reference to it in place of the next n bytes.
func (t *translator) refer(n int, s scalar) {
	t.replace(n, reference+strconv.Itoa(len(t.scalars)))
	t.scalars = append(t.scalars, s)
}

// until returns the offset in rest of the first byte from chars, or the length of rest.
func (t *translator) until(chars string) int {
	if i := strings.IndexAny(t.rest, chars); i >= 0 {
		return i
	}
	return len(t.rest)
}

// has reports whether the byte at offset i of rest is in chars. The end of the source counts as a line break.
func (t *translator) has(i int, chars string) bool {
	if i >= len(t.rest) {
		return strings.Contains(chars, "\n")
	}
	return strings.IndexByte(chars, t.rest[i]) >= 0
}

// inside reports whether the innermost brackets are this pair.
func (t *translator) inside(pair string) bool {
	return len(t.open) > 0 && t.open[len(t.open)-1].pair == pair
}

const blank = " \t\n"

// next translates one token.
func (t *translator) next() {
	c, column, flow := t.rest[0], len(t.out)-t.start, len(t.open) > 0
	if t.has(0, blank+"#") {
		t.space()
		return
	}
	if t.last != '&' || t.entry < 0 {
		t.entry = column
	}
	switch {
	case column == 0 && c == '%': // Directives are dropped.
		t.replace(t.until("\n"), "")
	case column == 0 && (strings.HasPrefix(t.rest, "---") || strings.HasPrefix(t.rest, "...")) && t.has(3, blank):
		t.replace(3, "---")
	case c == ',' && t.last == '{':
		t.replace(1, "")
	case t.has(0, "[]{") || flow && t.has(0, ",}"):
		t.indent(len(t.out), column)
		t.punctuation(c)
	case c == ':' && (t.has(1, blank) || t.inside("{}") && t.last != ':'):
		t.replace(1, ": ")
	case t.has(0, "-?") && t.has(1, blank):
		t.parent = column
		t.keep(1)
	case c == '*' && t.has(1, blank+":"):
		t.addError(t.line, `* begins an alias in YAML; write "*" in quotes`)
	case strings.HasPrefix(t.rest, "```"):
		t.addError(t.line, "the line is a code fence of Markdown; remove it")
	case t.has(0, "&*!@`"):
		t.keep(t.until(blank + ",]}"))
	default:
		t.scalar(column)
		return
	}
	t.last = c
}

// indent moves a value to the right of its key, if both begin in the same column. at is the value's offset in out.
func (t *translator) indent(at, column int) {
	if t.last == ':' && len(t.open) == 0 && column == t.parent {
		t.out = slices.Insert(t.out, at, ' ')
	}
}

// space translates a line break, a comment, or spaces and tabs.
func (t *translator) space() {
	n := len(t.rest) - len(strings.TrimLeft(t.rest, " \t"))
	switch {
	case t.rest[0] == '\n':
		t.entry = -1
		t.keep(1)
	case t.has(n, "#\n"):
		t.replace(t.until("\n"), "")
	case t.rest[0] == '\t' && len(t.out) == t.start && len(t.open) == 0 && len(t.scalars) > 0:
		t.addError(t.line, "the line begins with a tab; indent with spaces")
	case len(t.out) == t.start:
		t.replace(n, strings.ReplaceAll(t.rest[:n], "\t", ""))
	default:
		t.replace(n, strings.ReplaceAll(t.rest[:n], "\t", " "))
	}
}

func (t *translator) punctuation(c byte) {
	for _, pair := range []string{"[]", "{}"} {
		if c == pair[0] {
			t.open = append(t.open, bracket{pair, t.line})
		} else if c == pair[1] && t.inside(pair) {
			t.open = t.open[:len(t.open)-1]
		}
	}
	t.keep(1)
}
