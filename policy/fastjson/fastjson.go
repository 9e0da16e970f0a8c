// Package fastjson reads the bodies of requests for decisions.
//
// Other programs may not rely on this package: any release may change it.
//
// Each body is read in one of two ways. A hand-written [reader] reads nearly all of them
// in one pass and without allocating memory: a call then takes 1.8 µs instead of 6.5. It
// gives up at anything unusual. Then [Decode], which uses a JSON library, reads the text
// again, strictly, and names the error. So the reader may give up too often, but
// it must never accept a text that Decode refuses, or read it differently.
//
// Errors are of the type [policy.FieldError], and those about long lists match [ErrTooMany].
package fastjson

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"weir/internal/fair"
	"weir/policy"
)

// MaxElements is the longest list of requests or checks in one call.
const MaxElements = 1000

// ErrTooMany reports a list with more than MaxElements elements.
var ErrTooMany = errors.New("too many elements")

// validateCount returns an error if a body has no checks, or too many.
func validateCount(n int) error {
	switch {
	case n == 0:
		return &policy.FieldError{Field: "checks", Detail: fmt.Sprintf("missing; 1 to %d are wanted", MaxElements)}
	case n > MaxElements:
		return errors.Join(ErrTooMany, &policy.FieldError{Field: "checks", Detail: fmt.Sprintf("more than %d in one call", MaxElements)})
	}
	return nil
}

// Request is one request of a body for POST /v1/decide.
type Request struct {
	policy.Request
	Err    error             // Err says why the request cannot be read, or is nil.
	params map[string]string // params is the memory for Params, which the next Read reuses.
}

// Requests is the body of POST /v1/decide: one request, or an array of them. Its memory is
// reused by the next Read.
type Requests struct {
	List    []Request
	IsArray bool     // IsArray is true if the body is an array, so that the answer must be one, too.
	strings []string // strings is the memory for the requests' lists of strings, which the next Read reuses.
}

// Next appends an empty request to the list.
func (r *Requests) Next() *Request {
	r.List = slices.Grow(r.List, 1)[:len(r.List)+1] // The element keeps the params map of an earlier request.
	next := &r.List[len(r.List)-1]
	next.Request, next.Err = policy.Request{}, nil
	return next
}

// Read reads the body, which the requests refer to afterwards. An error in one element of
// an array is stored with that element.
func (r *Requests) Read(body []byte) error {
	if r.readFast(unsafe.String(unsafe.SliceData(body), len(body))) {
		return nil
	}
	r.List = r.List[:0]
	texts := []jsontext.Value{body}
	if r.IsArray = IsArray(body); r.IsArray {
		var err error
		if texts, err = Split(body); err != nil {
			return err
		}
	}
	for _, text := range texts {
		next := r.Next()
		next.Err = Decode(text, &next.Request)
		dropUnsetLists(&next.Request)
	}
	return nil
}

func (r *Requests) readFast(text string) bool {
	r.List = r.List[:0]
	in := reader{text: text, strings: r.strings[:0]}
	defer func() { r.strings = in.strings }()
	r.IsArray = in.eat('[')
	for {
		if len(r.List) == MaxElements {
			return false
		}
		fair.Yield(len(r.List))
		next := r.Next()
		if next.params == nil {
			next.params = make(map[string]string)
		}
		in.params = next.params
		if !in.request(&next.Request) {
			return false
		}
		dropUnsetLists(&next.Request)
		if !r.IsArray || !in.eat(',') {
			break
		}
	}
	return (!r.IsArray || in.eat(']')) && in.end()
}

// ReadOperation reads the body of POST /v1/allowances/{operation}.
func ReadOperation(body []byte) (r policy.OperationRequest, err error) {
	if in := (reader{text: string(body)}); in.operation(&r) && in.end() {
		return r, nil
	}
	r = policy.OperationRequest{}
	return r, Decode(body, &r)
}

// IsArray reports whether the body is a JSON array, if it is JSON at all.
func IsArray(body []byte) bool {
	start := bytes.TrimLeft(trimBOM(body), " \t\r\n")
	return len(start) > 0 && start[0] == '['
}

// Split returns the elements of a JSON array. It does not validate their fields, so that the caller can report an error for each
// element.
func Split(body []byte) ([]jsontext.Value, error) {
	var elements []jsontext.Value
	dec := jsontext.NewDecoder(bytes.NewReader(trimBOM(body)), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if _, err := dec.ReadToken(); err != nil {
		return nil, malformed(err)
	}
	for dec.PeekKind() != ']' {
		value, err := dec.ReadValue()
		if err != nil {
			return nil, malformed(err)
		}
		if len(elements) == MaxElements {
			return nil, errors.Join(ErrTooMany, &policy.FieldError{Detail: fmt.Sprintf("more than %d requests in one array", MaxElements)})
		}
		elements = append(elements, value.Clone())
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, malformed(err)
	}
	if err := atEnd(dec); err != nil {
		return nil, malformed(err)
	}
	if len(elements) == 0 {
		return nil, &policy.FieldError{Detail: "an empty array asks nothing"}
	}
	return elements, nil
}
