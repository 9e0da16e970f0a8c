package apitest

import (
	"bytes"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"regexp"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// Call is a request and its answer.
type Call struct {
	Method, Path string
	Body         []byte
	Status       int
	Header       http.Header // of the answer
	Answer       []byte
}

var namespacePrefix = regexp.MustCompile(`^/ns/[^/]*/`)

// Find returns the operation for a method and a path, or nil. GET includes HEAD, and the path may begin with /ns/NAME.
func (d *Document) Find(method, path string) *Operation {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	path = namespacePrefix.ReplaceAllString(path, "/")
	last := strings.LastIndexByte(path, '/') + 1
	var found *Operation
	for _, o := range d.Operations {
		before, _, parameter := strings.Cut(o.Path, "{")
		switch {
		case o.Method != method && o.Method != anyMethod:
		case o.Path == path:
			return o
		case parameter && before == path[:last], strings.HasSuffix(o.Path, "{path}") && strings.HasPrefix(path, before):
			found = o
		}
	}
	return found
}

// notServed is part of the answer for a path that only the other listener serves.
const notServed = `"detail":"this port has no such path`

// Check returns how the call differs from the document.
func (d *Document) Check(c Call) error {
	o := d.Find(c.Method, c.Path)
	if o == nil || c.Status == http.StatusNotFound && bytes.Contains(c.Answer, []byte(notServed)) {
		return d.checkUnknown(c)
	}
	a := o.answers[c.Status]
	if a == nil {
		return fmt.Errorf("%s %s: there is no answer %d", o.Method, o.Path, c.Status)
	}
	err := errors.Join(a.checkHeaders(c.Header), a.checkBody(c), o.checkRequest(c))
	if err != nil {
		return fmt.Errorf("%s %s: HTTP %d: %w\n%.500s", o.Method, o.Path, c.Status, err, c.Answer)
	}
	return nil
}

// checkUnknown checks that a call without an operation was answered with a problem.
func (d *Document) checkUnknown(c Call) error {
	if c.Status < 400 {
		return fmt.Errorf("%s %s: HTTP %d, but there is no such operation", c.Method, c.Path, c.Status)
	}
	if c.Method == http.MethodHead || strings.HasPrefix(c.Header.Get("Content-Type"), "text/plain") { // net/http answers invalid HTTP
		return nil
	}
	if err := validate(d.problem, c.Answer); err != nil {
		return fmt.Errorf("%s %s: HTTP %d: %w\n%.500s", c.Method, c.Path, c.Status, err, c.Answer)
	}
	return nil
}

// commonHeaders may be in any answer.
var commonHeaders = map[string]bool{
	"Connection": true, "Content-Length": true, "Content-Type": true, "Date": true, "Vary": true, "Weir-Hop": true, "Weir-Shared": true,
}

func (a *answer) checkHeaders(header http.Header) error {
	var wrong []error
	for name, rule := range a.headers {
		switch value := header.Get(name); {
		case value == "" && rule.required:
			wrong = append(wrong, fmt.Errorf("the header %s is missing", name))
		case value != "":
			if err := rule.schema.Validate(typed(rule.schema, value)); err != nil {
				wrong = append(wrong, fmt.Errorf("header %s: %w", name, err))
			}
		}
	}
	for name := range header {
		if _, known := a.headers[name]; !known && !commonHeaders[name] {
			wrong = append(wrong, fmt.Errorf("there is no header %s", name))
		}
	}
	return errors.Join(wrong...)
}

// typed converts the value of a header to the type in its schema.
func typed(schema *jsonschema.Schema, value string) any {
	if schema.Types != nil && schema.Types.String() == "[integer]" {
		if number, err := jsonschema.UnmarshalJSON(strings.NewReader(value)); err == nil {
			return number
		}
	}
	return value
}

func (a *answer) checkBody(c Call) error {
	if c.Method == http.MethodHead {
		return nil
	}
	if len(a.content) == 0 {
		if len(c.Answer) > 0 {
			return errors.New("there is no body")
		}
		return nil
	}
	media, _, err := mime.ParseMediaType(c.Header.Get("Content-Type"))
	if err != nil {
		return fmt.Errorf("Content-Type: %w", err)
	}
	schema, ok := a.content[media]
	switch {
	case !ok:
		return fmt.Errorf("there is no content %s", media)
	case schema == nil:
		return nil
	case strings.HasSuffix(media, "json"):
		return a.checkJSON(schema, c.Answer)
	}
	return schema.Validate(string(c.Answer))
}

// checkJSON validates a body, unless it repeats the last valid one.
func (a *answer) checkJSON(schema *jsonschema.Schema, text []byte) error {
	body := validBody{schema, string(text)}
	if last := a.lastValid.Load(); last != nil && *last == body {
		return nil
	}
	if err := validate(schema, text); err != nil {
		return err
	}
	a.lastValid.Store(&body)
	return nil
}

func validate(schema *jsonschema.Schema, text []byte) error {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return err
	}
	return schema.Validate(value)
}

// schemaProblem matches the details of problems that a schema can also find. Wrong numbers
// are not among them, because schemas accept 1.0 as an integer.
var schemaProblem = regexp.MustCompile(`"detail":"(unknown member|[^"]* is wanted, not [^"0-9][^"]*)"`)

// checkRequest checks that the node and the schema agree whether the body is valid.
func (o *Operation) checkRequest(c Call) error {
	if o.request == nil || c.Status != http.StatusOK && c.Status != http.StatusBadRequest {
		return nil
	}
	body, err := jsonschema.UnmarshalJSON(bytes.NewReader(c.Body))
	if err != nil {
		if c.Status == http.StatusOK && len(c.Body) > 0 {
			return fmt.Errorf("the request was accepted: %w", err)
		}
		return nil
	}
	err = o.request.Validate(withoutNull(body))
	switch {
	case c.Status == http.StatusOK && err != nil && !bytes.Contains(c.Answer, []byte(`{"error":{`)): // unless one element was refused
		return fmt.Errorf("the request was accepted: %w\n%.500s", err, c.Body)
	case c.Status == http.StatusBadRequest && err == nil && schemaProblem.Match(c.Answer):
		return fmt.Errorf("the request fits its schema:\n%.500s", c.Body)
	}
	return nil
}

// withoutNull removes members that are null: the server treats them as missing.
func withoutNull(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value {
			if withoutNull(member) == nil {
				delete(value, name)
			}
		}
	case []any:
		for _, element := range value {
			withoutNull(element)
		}
	}
	return value
}
