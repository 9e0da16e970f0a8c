package weir

import (
	"bytes"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// reader decodes the JSON of an answer. After an error it moves to the end of the text, and its
// methods return zero values.
//
// With encoding/json in its place, a decision costs the client 25 % more CPU time for a single
// caller, and 130 % more for 64 concurrent ones.
type reader struct {
	text     []byte
	at       int
	depth    int // depth is the number of open arrays and objects.
	failed   bool
	interned [4]string // interned has the latest results of internedString, the newest first.
}

// maxDepth is far deeper than any answer of weir.
const maxDepth = 32

func (r *reader) fail() { r.failed, r.at = true, len(r.text) }

// end reports whether the whole text was read without an error.
func (r *reader) end() bool { return r.peek() == 0 && r.at == len(r.text) && !r.failed }

// peek returns the first byte of the next token, or 0 at the end.
func (r *reader) peek() byte {
	for ; r.at < len(r.text); r.at++ {
		switch c := r.text[r.at]; c {
		case ' ', '\t', '\r', '\n':
		default:
			return c
		}
	}
	return 0
}

// accept reads a one-byte token if it is next, and reports whether it was.
func (r *reader) accept(token byte) bool {
	if r.peek() != token {
		return false
	}
	r.at++
	return true
}

// literal reads s if the text continues with exactly that, and reports whether it does.
func (r *reader) literal(s string) bool {
	if rest := r.text[r.at:]; len(rest) < len(s) || string(rest[:len(s)]) != s {
		return false
	}
	r.at += len(s)
	return true
}

// expect reads a one-byte token, and fails if another one is next.
func (r *reader) expect(token byte) {
	if !r.accept(token) {
		r.fail()
	}
}

// list calls element for each element between two brackets.
func (r *reader) list(open, end byte, element func()) {
	r.expect(open)
	if r.accept(end) {
		return
	}
	if r.depth++; r.depth > maxDepth {
		r.fail()
	}
	defer func() { r.depth-- }()
	for !r.failed {
		element()
		if !r.accept(',') {
			r.expect(end)
			return
		}
	}
}

// array calls element for each element, which element must read.
func (r *reader) array(element func()) { r.list('[', ']', element) }

// object calls member for each field that is not null. member must read the value.
func (r *reader) object(member func(name []byte)) {
	r.list('{', '}', func() { r.member(member) })
}

// members is like object. If begun is set, the opening brace and the first fields have already been read.
func (r *reader) members(begun bool, member func(name []byte)) {
	if !begun {
		r.object(member)
		return
	}
	for r.accept(',') {
		r.member(member)
	}
	r.expect('}')
}

func (r *reader) member(read func(name []byte)) {
	name := r.unquoted()
	if r.expect(':'); r.peek() == 'n' {
		r.skip()
	} else {
		read(name)
	}
}

// strings adds the fields of an object of strings to a map. It makes the map when it adds the first one.
func (r *reader) strings(to *map[string]string) {
	add := func(name, value string) {
		if *to == nil {
			*to = make(map[string]string)
		}
		(*to)[name] = value
	}
	if !r.plainStrings(add) {
		r.object(func(name []byte) { add(string(name), r.string()) })
	}
}

// plainStrings reads an object of strings that has no spaces between its tokens, and no escapes or braces in them. All strings
// share one allocation. For any other object it returns false and does not advance, but may have added the first fields.
func (r *reader) plainStrings(add func(name, value string)) bool {
	text, _, closed := bytes.Cut(r.text[r.at:], []byte("}"))
	if !closed || !bytes.HasPrefix(text, []byte(`{"`)) || bytes.IndexByte(text, '\\') >= 0 {
		return false
	}
	for rest, ok := string(text[2:]), true; ok; rest, ok = strings.CutPrefix(rest, `,"`) {
		var name, value string
		name, rest, _ = strings.Cut(rest, `"`)
		if rest, ok = strings.CutPrefix(rest, `:"`); !ok {
			return false
		}
		if value, rest, ok = strings.Cut(rest, `"`); !ok {
			return false
		}
		if add(name, value); rest == "" {
			r.at += len(text) + 1
			return true
		}
	}
	return false
}

// number reads s, the start of a field, if the text continues with exactly s and a digit.
func (r *reader) number(s string) bool {
	next := r.at + len(s)
	return next < len(r.text) && r.text[next]-'0' <= 9 && r.literal(s)
}

// quoted reads a string and returns the text between its quotes. escaped reports whether it
// contains escape sequences.
func (r *reader) quoted() (text []byte, escaped bool) {
	r.expect('"')
	from := r.at
	for {
		end := bytes.IndexByte(r.text[r.at:], '"')
		if end < 0 {
			r.fail()
			return nil, false
		}
		escape := bytes.IndexByte(r.text[r.at:r.at+end], '\\')
		if escape < 0 {
			r.at += end + 1
			return r.text[from : r.at-1], escaped
		}
		escaped = true
		r.at = min(r.at+escape+2, len(r.text)) // after the escaped character
	}
}

func (r *reader) string() string { return string(r.unquoted()) }

// internedString reads a string that the answers of a call are likely to share, and allocates it only once.
func (r *reader) internedString() string {
	text := r.unquoted()
	for _, name := range r.interned {
		if name == string(text) {
			return name
		}
	}
	copy(r.interned[1:], r.interned[:])
	r.interned[0] = string(text)
	return r.interned[0]
}

// unquoted reads a string and returns its value, which may share memory with the text.
func (r *reader) unquoted() []byte {
	text, escaped := r.quoted()
	if !escaped {
		return text
	}
	var s string
	if json.Unmarshal(slices.Concat([]byte{'"'}, text, []byte{'"'}), &s) != nil {
		r.fail()
	}
	return []byte(s)
}

func (r *reader) bool() bool {
	switch string(r.word()) {
	case "true":
		return true
	case "false":
	default:
		r.fail()
	}
	return false
}

var endsWord = [256]bool{',': true, '}': true, ']': true, ':': true, '"': true, '{': true, '[': true, ' ': true, '\t': true, '\r': true, '\n': true}

// word reads a number, true, false or null.
func (r *reader) word() []byte {
	r.peek()
	rest, n := r.text[r.at:], 0
	for n < len(rest) && !endsWord[rest[n]] {
		n++
	}
	r.at += n
	return rest[:n]
}

func (r *reader) int() int {
	n, err := strconv.Atoi(string(r.word()))
	if err != nil {
		r.fail()
	}
	return n
}

// delay reads a number of seconds without exponent. The result is exact.
func (r *reader) delay() Delay {
	ns, unit := int64(0), int64(time.Second) // unit is the value of the latest digit
	fraction := false
	text := r.word()
	for _, c := range text {
		switch {
		case c == '.' && !fraction:
			fraction = true
			continue
		case c < '0' || c > '9' || ns > math.MaxInt64/10-int64(time.Second):
			r.fail()
			return Delay{}
		case fraction:
			unit /= 10
			ns += int64(c-'0') * unit
		default:
			ns = ns*10 + int64(c-'0')*unit
		}
	}
	if len(text) == 0 {
		r.fail()
	}
	return Delay{time.Duration(ns)}
}

// skip reads a value of any type and returns its text.
func (r *reader) skip() []byte {
	c := r.peek()
	from := r.at
	switch c {
	case '"':
		r.quoted()
	case '{':
		r.list('{', '}', func() { r.quoted(); r.expect(':'); r.skip() })
	case '[':
		r.array(func() { r.skip() })
	default:
		if len(r.word()) == 0 {
			r.fail()
		}
	}
	return r.text[from:r.at]
}
