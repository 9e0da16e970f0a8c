package server

import (
	"errors"
	"net/http"
	"strconv"

	"weir/policy"
	"weir/policy/fastjson"
)

// Problem is an error of the node or of a request, never a decision. It is written as
// problem details (RFC 9457).
type Problem struct {
	Status  int
	Detail  string
	Field   string // Field is the path of the invalid field, as in caller.ip. It may be empty.
	Headers []Header

	hint string // hint says what to send instead of an unknown field. It may be empty.
}

// BadRequest returns the problem for an invalid request, or for one whose namespace is unavailable on this node.
func BadRequest(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	p := &Problem{Status: http.StatusBadRequest, Detail: err.Error()}
	if field, ok := errors.AsType[*policy.FieldError](err); ok {
		p.Field, p.Detail = field.Field, field.Detail
	}
	if hinted, ok := errors.AsType[*fastjson.HintedError](err); ok {
		p.hint = hinted.Hint
	}
	if errors.Is(err, fastjson.ErrTooMany) {
		p.Status = http.StatusRequestEntityTooLarge
	}
	if errors.Is(err, policy.ErrUnavailable) {
		p.Status = http.StatusServiceUnavailable
		p.Field = "namespace" // This field shows clients that they may send even a charge to another node.
	}
	return p
}

func (p *Problem) Error() string {
	if p.Field == "" {
		return p.Detail
	}
	return p.Field + ": " + p.Detail
}

// Answer returns the answer that reports the problem.
func (p *Problem) Answer() Answer {
	headers := p.Headers
	if p.Status == http.StatusServiceUnavailable {
		headers = append(headers, Header{"Retry-After", "1"})
	}
	body := p.appendFields(nil)
	if p.hint != "" {
		body = fastjson.AppendString(append(body, `,"hint":`...), p.hint)
	}
	return Answer{Status: p.Status, ContentType: "application/problem+json", Headers: headers, Body: append(body, '}')}
}

// AppendJSON appends the problem as a JSON object, for a list of answers. It leaves out the hint: some
// generated clients reject the whole list for a field that they do not know.
func (p *Problem) AppendJSON(dst []byte) []byte { return append(p.appendFields(dst), '}') }

// appendFields appends the object without its closing brace.
func (p *Problem) appendFields(dst []byte) []byte {
	dst = fastjson.AppendString(append(dst, `{"type":"about:blank","title":`...), http.StatusText(p.Status))
	dst = strconv.AppendInt(append(dst, `,"status":`...), int64(p.Status), 10)
	dst = fastjson.AppendString(append(dst, `,"detail":`...), p.Detail)
	if p.Field != "" {
		dst = fastjson.AppendString(append(dst, `,"field":`...), p.Field)
	}
	return dst
}
