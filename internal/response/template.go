// Package response implements the templates with which a policy defines the headers and the refusal that clients see. The values
// of placeholders come from buckets and from the policy. Only params come from a request, and they are always treated as text.
package response

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Format is the compiled section "response" of a policy.
type Format struct {
	Always  bool     // Always says that every caller gets the X-RateLimit headers.
	Headers []Header // Headers replaces the X-RateLimit headers, unless it is nil.
	Fewest  bool     // Fewest chooses the tightest bucket by the fewest units left, instead of the smallest fraction left.

	Status         int // Status is the status of refusals, or 0 for the default.
	RefusalHeaders []Header
	Body           Template // Body is the body of refusals, or nil for the default.
	TextBody       bool     // TextBody says that Body is not JSON.
}

// Header is a header field with a template as its value.
type Header struct {
	Name  string
	Value Template
}

// Template is text with placeholders.
type Template []piece

// piece is literal text or a placeholder.
type piece struct {
	text  string // text is the literal text, or the name of a param.
	value value
	// buckets has the buckets that a placeholder names. The placeholder describes the first of them in which the request has
	// counted, or [Facts].Main if the list is nil.
	buckets  []string
	encoding encoding
}

// encoding is the context of a placeholder, which determines how its value is escaped.
type encoding uint8

const (
	inHeader encoding = iota
	inString          // inside a JSON string
	asValue           // as a whole JSON value
	inText
	inMarkup // in HTML or XML
)

// value is what a placeholder stands for.
type value uint8

const (
	literal value = iota
	status
	limit
	used
	remaining
	percent
	near
	retryAfter
	retryAfterMillis
	window
	cost
	reset
	resetUnix // This is the last numeric value. The following ones are texts.
	resetRFC3339
	resetHTTP
	resetDuration
	bucket
	message
	param
)

// Values returns the names of the values that placeholders can have.
func Values() []string {
	return []string{
		"status", "limit", "used", "remaining", "percent", "near", "retry_after", "retry_after_ms", "window", "cost", "reset", "reset_unix",
		"reset_rfc3339", "reset_http", "reset_duration", "bucket", "message",
	}
}

// UnknownError reports an unknown name in a placeholder.
type UnknownError struct {
	Kind string // Kind is "value" or "bucket".
	Name string
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("a placeholder with the unknown %s %q", e.Kind, e.Name)
}

var errBrace = errors.New("a brace without its partner; write {{ or }} for a literal one")

// Parse compiles text with placeholders such as {limit}, {daily.limit}, {large|small.limit} and {params.org}.
func Parse(text string, isBucket func(name string) bool) (Template, error) {
	var t Template
	for {
		i := strings.IndexAny(text, "{}")
		if i < 0 {
			return t.AppendText(text), nil
		}
		brace, rest := text[i:i+1], text[i+1:]
		if strings.HasPrefix(rest, brace) {
			t, text = t.AppendText(text[:i+1]), rest[1:]
			continue
		}
		name, rest, closed := strings.Cut(rest, "}")
		if brace == "}" || !closed {
			return nil, errBrace
		}
		p, err := parsePlaceholder(strings.TrimSpace(name), isBucket)
		if err != nil {
			return nil, err
		}
		t, text = append(t.AppendText(text[:i]), p), rest
	}
}

func parsePlaceholder(name string, isBucket func(string) bool) (p piece, err error) {
	if of, ok := strings.CutPrefix(name, "params."); ok && isParam(of, isBucket) {
		return piece{value: param, text: of}, nil
	}
	dot := strings.LastIndexByte(name, '.')
	if p.value = value(slices.Index(Values(), name[dot+1:]) + 1); p.value == literal {
		return p, &UnknownError{"value", name[dot+1:]}
	}
	if dot < 0 {
		return p, nil
	}
	if p.buckets = []string{name[:dot]}; !isBucket(name[:dot]) {
		p.buckets = strings.Split(name[:dot], "|")
	}
	for _, b := range p.buckets {
		if !isBucket(b) {
			return p, &UnknownError{"bucket", b}
		}
	}
	return p, nil
}

var paramPattern = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// isParam reports whether {params.name} means a param. If a bucket is called params, a value of that bucket takes precedence.
func isParam(name string, isBucket func(string) bool) bool {
	ofBucket := isBucket("params") && slices.Contains(Values(), name)
	return paramPattern.MatchString(name) && !ofBucket
}

// Near returns, for each placeholder near, the buckets that it names. The list for a plain {near} is empty.
func (t Template) Near() (buckets [][]string) {
	for _, p := range t {
		if p.value == near {
			buckets = append(buckets, p.buckets)
		}
	}
	return buckets
}

// NeedsBuckets reports whether a placeholder names a bucket, or needs the thresholds of one.
func (t Template) NeedsBuckets() bool {
	return slices.ContainsFunc(t, func(p piece) bool { return p.buckets != nil || p.value == near })
}

// AppendText appends literal text to the template.
func (t Template) AppendText(text string) Template {
	if text == "" {
		return t
	}
	return append(t, piece{text: text})
}

// AsText returns the template for a plain text, in which values need no escaping.
func (t Template) AsText() Template { return t.as(inText) }

// AsMarkup returns the template for HTML or XML, in which params are escaped.
func (t Template) AsMarkup() Template { return t.as(inMarkup) }

func (t Template) as(e encoding) Template {
	t = slices.Clone(t)
	for i := range t {
		t[i].encoding = e
	}
	return t
}

// AppendJSON appends another template as a JSON value: a number if it is one numeric placeholder, or else
// a string. A lone placeholder without a value becomes null.
func (t Template) AppendJSON(other Template) Template {
	if len(other) == 1 && other[0].value != literal {
		p := other[0]
		p.encoding = asValue
		return append(t, p)
	}
	t = t.AppendText(`"`)
	for _, p := range other {
		p.text, p.encoding = string(appendEscaped(nil, p.text)), inString
		t = append(t, p)
	}
	return t.AppendText(`"`)
}

// appendEscaped appends text as a part of a JSON string.
func appendEscaped(dst []byte, text string) []byte {
	quoted, _ := jsontext.AppendQuote(dst, text) // AppendQuote replaces invalid UTF-8.
	return append(quoted[:len(dst)], quoted[len(dst)+1:len(quoted)-1]...)
}
