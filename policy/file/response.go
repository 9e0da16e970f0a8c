package file

import (
	"encoding/json/jsontext"
	"errors"
	"maps"
	"slices"
	"strings"

	"weir/internal/response"
	"weir/policy"
)

// These constants bound templates, because every decision renders them, and proxies have small buffers for headers.
const (
	maxHeaders     = 32
	maxHeaderBytes = 512
	maxBodyBytes   = 8 << 10
)

const quotePlaceholders = `placeholders in quotes, as in "{remaining}"`

func (r *reader) response(v *value) {
	if v == nil {
		return
	}
	f := r.fields(v, "headers", "tightest", "refusal")
	format := &response.Format{Fewest: choice(r, f["tightest"], "share", "fewest") == "fewest"}
	r.formatRefusal(format, f["refusal"])
	switch headers := f["headers"]; {
	case headers == nil || headers.kind == mapping:
		format.Headers = r.headers(headers, false)
	case headers.text == "always":
		format.Always = true
	default:
		r.addWrongValue(headers, `"always", or a mapping such as X-RateLimit-Remaining: "{remaining}"`)
	}
	r.policy.Response = format
}

// status returns the status of a refusal, or 0 without one.
func (r *reader) status(v *value) int { return int(max(0, r.integer(v, 400, 599))) }

// headers reads the templates of headers. The result is nil only if the field is missing.
func (r *reader) headers(v *value, ofRefusal bool) []response.Header {
	if v == nil {
		return nil
	}
	headers, entries := []response.Header{}, r.entries(v, "header", `X-RateLimit-Remaining: "{remaining}"`)
	if len(entries) > maxHeaders {
		r.addError(v.line, "%s has %d headers; write at most %d", v.name, len(entries), maxHeaders)
		return headers
	}
	for _, e := range entries {
		switch owner := r.headerOwner(strings.ToLower(e.key), ofRefusal); {
		case !headerForm.isValid(e.key) || len(e.key) > maxNameBytes:
			r.addError(e.line, "%s has a malformed name; write letters, digits and -", e.name)
		case owner != "":
			r.addError(e.line, "%s is set by %s; leave it out", e.name, owner)
		case slices.ContainsFunc(headers, func(h response.Header) bool { return strings.EqualFold(h.Name, e.key) }):
			r.addError(e.line, "%s appears twice, because letter case does not matter; keep one", e.name)
		case !e.isScalar() || e.text == "":
			r.addWrongValue(e, "text, with "+quotePlaceholders)
		case len(e.text) > maxHeaderBytes || strings.ContainsFunc(e.text, func(c rune) bool { return c < ' ' || c > '~' }):
			r.addError(e.line, "%s is %s; write up to %d printable ASCII characters", e.name, e, maxHeaderBytes)
		default:
			headers = append(headers, response.Header{Name: e.key, Value: r.template(e)})
		}
	}
	return headers
}

var (
	framingHeaders = []string{"connection", "content-encoding", "content-length", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade"}
	draft06Headers = []string{"ratelimit-limit", "ratelimit-remaining", "ratelimit-reset"}
	draft10Headers = []string{"ratelimit", "ratelimit-policy"}
)

// headerOwner names the part of weir that sets a header itself. It returns "" if templates may set the header.
func (r *reader) headerOwner(name string, ofRefusal bool) string {
	switch draft := r.policy.Fields; {
	case name == "retry-after", strings.HasPrefix(name, "x-weir-"):
		return "weir"
	case slices.Contains(framingHeaders, name), name == "content-type" && !ofRefusal:
		return "the HTTP server"
	case draft == policy.Fields06 && slices.Contains(draft06Headers, name), draft > policy.Fields06 && slices.Contains(draft10Headers, name):
		return "ratelimit_headers"
	}
	return ""
}

func (r *reader) template(v *value) response.Template {
	t, err := response.Parse(v.text, r.isDeclared)
	switch unknown, _ := errors.AsType[*response.UnknownError](err); {
	case err == nil:
		r.checkNear(v, t)
	case unknown == nil:
		r.addError(v.line, "%s has %v", v.name, err)
	case unknown.Kind == "bucket":
		r.addError(v.line, "%s has %v; %s", v.name, err, r.suggestBucket(unknown.Name))
	default:
		r.addError(v.line, "%s has %v; %s", v.name, err, suggest(unknown.Name, response.Values(), "write one of "+strings.Join(response.Values(), ", ")))
	}
	return t
}

// checkNear refuses a placeholder near that could never have a value.
func (r *reader) checkNear(v *value, t response.Template) {
	notifies := func(name string) bool {
		b, declared := r.buckets[name]
		return declared && (b == nil || b.Notify != nil) // A nil bucket already has an error.
	}
	for _, names := range t.Near() {
		if names == nil && !slices.ContainsFunc(slices.Collect(maps.Keys(r.buckets)), notifies) {
			r.addError(v.line, "%s has {near}, but no bucket has thresholds; add notify: [80%%] to a bucket with a period, or write {percent}", v.name)
		}
		for _, name := range names {
			if !notifies(name) {
				r.addError(v.line, "%s has {%s.near}, but that bucket has no thresholds; give it a period and notify: [80%%], or write {%[2]s.percent}", v.name, name)
			}
		}
	}
}

// appendJSON appends a value of a body. Its strings are templates; its names are not.
func (r *reader) appendJSON(t response.Template, v *value) response.Template {
	switch {
	case v.kind == text:
		return t.AppendJSON(r.template(v))
	case v.kind == literal:
		return t.AppendText(v.text)
	case v.isNull:
		return t.AppendText("null")
	case v.kind == other: // YAML reads {message} as a field without a value.
		r.addWrongValue(v, "a value or null, and "+quotePlaceholders)
		return t
	}
	brackets, parts := "[]", v.values
	if v.kind == mapping {
		brackets, parts = "{}", r.entries(v, "the body's field", "")
	}
	t = t.AppendText(brackets[:1])
	for i, part := range parts {
		if i > 0 {
			t = t.AppendText(",")
		}
		if v.kind == mapping {
			name, _ := jsontext.AppendQuote(nil, part.key) // AppendQuote replaces invalid UTF-8.
			t = t.AppendText(string(name) + ":")
		} else {
			part.name = v.name
		}
		t = r.appendJSON(t, part)
	}
	return t.AppendText(brackets[1:])
}

// size returns roughly how many bytes a value has as JSON.
func (v *value) size() int {
	n := len(v.key) + len(v.text) + 1
	for _, part := range v.values {
		n += part.size()
	}
	return n
}
