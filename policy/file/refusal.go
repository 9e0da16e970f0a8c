package file

import (
	"cmp"
	"slices"
	"strings"

	"weir/internal/response"
	"weir/policy"
)

const (
	contentType = "Content-Type"
	plainText   = "text/plain; charset=utf-8"
)

// ownRefusal is the field refusal of a bucket, which customizes its answers. It is read last, because its templates can name any
// bucket.
type ownRefusal struct {
	bucket *policy.Bucket
	*value // value is the field's mapping, with the status, the headers and the body.
}

// bucketRefusal gives a bucket the policy's format, with the fields that its own refusal replaces.
func (r *reader) bucketRefusal(own ownRefusal) {
	b, format := own.bucket, *cmp.Or(r.policy.Response, new(response.Format))
	format.Status = 0
	r.formatRefusal(&format, own.value)
	if b.Status != 0 && format.Status != 0 {
		r.addError(own.line, "%s has a status, and so has the bucket; keep one", own.name)
	}
	b.Status, b.Response = cmp.Or(b.Status, format.Status), &format
}

// ruleRefusal reads the refusal of an operation's rule, which replaces parts of the rule's shape. It may be nil.
func (r *reader) ruleRefusal(v *value) *response.Format {
	if v == nil {
		return nil
	}
	format := new(response.Format)
	r.formatRefusal(format, v)
	describesBucket := func(h response.Header) bool { return h.Value.NeedsBuckets() }
	if format.Body.NeedsBuckets() || slices.ContainsFunc(format.RefusalHeaders, describesBucket) {
		r.addError(v.line, "%s has {near}, or names a bucket, but an operation counts in none; write placeholders such as {limit}, which describe the rule", v.name)
	}
	return format
}

// formatRefusal replaces the parts of a format for which the refusal has fields. The Content-Type belongs to the body: it stays
// unless the refusal sets another one, or the body changes between text and JSON.
func (r *reader) formatRefusal(format *response.Format, v *value) {
	f := r.fields(v, "status", "headers", "body")
	format.Status = r.status(f["status"])
	wasText, hadBody := format.TextBody, format.Body != nil
	headers, mediaType := cutContentType(format.RefusalHeaders)
	if f["body"] != nil {
		if r.body(format, f["body"]); format.TextBody != wasText && (hadBody || mayBeJSON(mediaType.Value)) {
			mediaType.Value = nil
		}
	}
	if f["headers"] != nil {
		var own response.Header
		if headers, own = cutContentType(r.headers(f["headers"], true)); own.Value != nil {
			mediaType = own
		}
	}
	if format.TextBody {
		if mediaType.Name = contentType; mediaType.Value == nil {
			mediaType.Value = mediaType.Value.AppendText(plainText)
		} else if mayBeJSON(mediaType.Value) { // Clients recognize a text body by its Content-Type.
			r.addError(v.line, "%s has a text as its body, so its Content-Type must be without JSON and placeholders; write %q, or the body as a mapping", v.name, plainText)
		}
		format.Body = format.Body.AsText()
		if isMarkup(mediaType.Value) {
			format.Body = format.Body.AsMarkup()
		}
	}
	if format.RefusalHeaders = headers; mediaType.Value != nil {
		format.RefusalHeaders = append(headers, mediaType)
	}
}

// body reads the body of a refusal.
func (r *reader) body(format *response.Format, v *value) {
	switch format.TextBody = v.kind == text; {
	case v.kind != mapping && v.kind != list && (v.kind != text || v.text == ""):
		r.addWrongValue(v, `JSON such as {error: "{message}"}, or a text`)
	case v.size() > maxBodyBytes:
		r.addError(v.line, "%s is too long; write at most %d bytes", v.name, maxBodyBytes)
	case v.kind != text:
		format.Body = r.appendJSON(nil, v)
	case strings.HasPrefix(v.text, `{"`):
		r.addWrongValue(v, `JSON such as {error: "{message}"}, without quotes around it`)
	default:
		format.Body = r.template(v)
	}
}

// cutContentType returns a copy of the headers without Content-Type, and that header. Its value is nil if it is missing.
func cutContentType(headers []response.Header) (others []response.Header, found response.Header) {
	others = slices.Clone(headers)
	if i := slices.IndexFunc(headers, func(h response.Header) bool { return strings.EqualFold(h.Name, contentType) }); i >= 0 {
		return slices.Delete(others, i, i+1), headers[i]
	}
	return others, found
}

// isMarkup reports whether a Content-Type names HTML or XML.
func isMarkup(mediaType response.Template) bool {
	text, _ := mediaType.Render(nil, new(response.Facts))
	name := strings.ToLower(string(text))
	return strings.Contains(name, "html") || strings.Contains(name, "xml")
}

// mayBeJSON reports whether a Content-Type names JSON, or depends on a decision.
func mayBeJSON(mediaType response.Template) bool {
	text, isLiteral := mediaType.Render(nil, new(response.Facts))
	return !isLiteral || strings.Contains(strings.ToLower(string(text)), "json")
}
