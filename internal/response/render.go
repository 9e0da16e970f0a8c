package response

import (
	"fmt"
	"html"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Facts are the values of placeholders for one decision.
type Facts struct {
	Now     time.Time
	Buckets []Bucket          // Buckets has the buckets that the request has counted in.
	Main    *Bucket           // Main is the bucket that refuses, or else the tightest bucket. It may be nil.
	Params  map[string]string // Params has the request's params.

	// The following fields describe a refusal. Status is 0 if there is none.
	Status     int
	RetryAfter time.Duration
	Message    string
}

// Bucket is the state of a bucket after a decision.
type Bucket struct {
	Name                   string
	Limit, Used, Remaining int64
	RetryAfter, ResetAfter time.Duration
	Thresholds             []int // Thresholds has the percentages of the bucket's notices, ascending.
	Window                 time.Duration
	Cost                   int64 // Cost is the request's cost in this bucket.
}

// Render appends the text of the template, and reports whether all its placeholders have a value.
func (t Template) Render(dst []byte, f *Facts) (_ []byte, complete bool) {
	complete = true
	for i := range t {
		p := &t[i]
		if p.value == literal {
			dst = append(dst, p.text...)
			continue
		}
		b, ok := p.subject(f)
		if ok && p.value == near {
			ok = b.isNear()
		}
		switch {
		case !ok && p.encoding == asValue:
			dst, complete = append(dst, "null"...), false
		case !ok:
			complete = false
		case p.value <= resetUnix:
			dst = strconv.AppendInt(dst, p.number(f, b), 10)
		case p.encoding == asValue:
			dst = append(p.appendText(append(dst, '"'), f, b), '"')
		default:
			dst = p.appendText(dst, f, b)
		}
	}
	return dst, complete
}

// subject returns the bucket that a placeholder describes, or nil if the placeholder describes the refusal or a param. It also
// reports whether that bucket, refusal or param exists.
func (p *piece) subject(f *Facts) (*Bucket, bool) {
	switch {
	case p.value == param:
		return nil, f.Params[p.text] != ""
	case p.value == status, p.value == message, p.buckets == nil && (p.value == retryAfter || p.value == retryAfterMillis):
		return nil, f.Status != 0
	case p.buckets == nil:
		return f.Main, f.Main != nil
	}
	for _, name := range p.buckets {
		for i := range f.Buckets {
			if f.Buckets[i].Name == name {
				return &f.Buckets[i], true
			}
		}
	}
	return nil, false
}

func (p *piece) number(f *Facts, b *Bucket) int64 {
	wait := f.RetryAfter
	if b != nil {
		wait = b.RetryAfter
	}
	switch p.value {
	case status:
		return int64(f.Status)
	case limit:
		return b.Limit
	case used:
		return b.Used
	case remaining:
		return b.Remaining
	case percent, near:
		return b.percent()
	case retryAfter:
		return ceil(wait, time.Second)
	case retryAfterMillis:
		return ceil(wait, time.Millisecond)
	case window:
		return ceil(b.Window, time.Second)
	case cost:
		return b.Cost
	case reset:
		return ceil(b.ResetAfter, time.Second)
	}
	return b.resetAt(f.Now).Unix()
}

func (p *piece) appendText(dst []byte, f *Facts, b *Bucket) []byte {
	text := f.Message
	switch p.value {
	case resetRFC3339:
		return b.resetAt(f.Now).AppendFormat(dst, time.RFC3339)
	case resetHTTP:
		return b.resetAt(f.Now).AppendFormat(dst, "Mon, 02 Jan 2006 15:04:05 GMT")
	case resetDuration:
		return append(dst, (time.Duration(ceil(b.ResetAfter, time.Millisecond)) * time.Millisecond).String()...)
	case bucket:
		text = b.Name
	case param:
		return p.appendParam(dst, f.Params[p.text])
	}
	return p.appendEncoded(dst, text)
}

// markupInJSON escapes what a browser could take for markup, even if the JSON is sent under another type.
var markupInJSON = strings.NewReplacer("<", `\u003c`, ">", `\u003e`, "&", `\u0026`)

// appendParam appends the value of a param. A client has chosen that text, so it is escaped for its context.
func (p *piece) appendParam(dst []byte, text string) []byte {
	switch p.encoding {
	case inHeader:
		return p.appendEncoded(dst, text)
	case inString, asValue:
		return append(dst, markupInJSON.Replace(string(appendEscaped(nil, text)))...)
	case inMarkup:
		text = html.EscapeString(text)
	}
	return append(dst, strings.Map(withoutControl, text)...)
}

// withoutControl replaces a control character, which a terminal might interpret.
func withoutControl(c rune) rune {
	if unicode.IsControl(c) {
		return unicode.ReplacementChar
	}
	return c
}

func (p *piece) appendEncoded(dst []byte, text string) []byte {
	if p.encoding == inText || p.encoding == inMarkup {
		return append(dst, text...)
	}
	if p.encoding != inHeader {
		return appendEscaped(dst, text)
	}
	for _, c := range []byte(text) { // Many servers refuse to send a header with bytes outside ASCII.
		if c < ' ' || c > '~' {
			dst = fmt.Appendf(dst, "%%%02X", c)
		} else {
			dst = append(dst, c)
		}
	}
	return dst
}

// percent returns the used percentage of the limit, rounded down. A limit of 0 counts as used up.
func (b *Bucket) percent() int64 {
	if b.Limit == 0 {
		return 100
	}
	return b.Used * 100 / b.Limit
}

// isNear reports whether the count has reached the first threshold.
func (b *Bucket) isNear() bool { return len(b.Thresholds) > 0 && b.percent() >= int64(b.Thresholds[0]) }

// resetAt returns the first whole second at which the bucket is empty.
func (b *Bucket) resetAt(now time.Time) time.Time {
	return time.Unix(now.Add(b.ResetAfter+time.Second-1).Unix(), 0).UTC()
}

func ceil(d, unit time.Duration) int64 { return int64((d + unit - 1) / unit) }
