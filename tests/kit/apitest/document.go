// Package apitest has what tests of the HTTP API need: a client that can send any bytes, and
// a check that calls match the OpenAPI document.
//
// The document must describe the status, the headers and the content type of each answer,
// and every member of its body. If a node accepts a request, its body must match the
// schema, too.
package apitest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"weir/internal/yamljson"
)

// Document is a compiled OpenAPI 3.1 document. It is safe for concurrent use.
type Document struct {
	Operations []*Operation

	root     map[string]any
	compiler *jsonschema.Compiler
	problem  *jsonschema.Schema
}

// Operation is one method of one path.
type Operation struct {
	Method, Path string   // the method is ANY for an x-any-method operation
	Ports        []string // api, admin or both
	Role         string   // of the token that a caller needs; empty: none

	request *jsonschema.Schema // schema of the body; nil: no body
	answers map[int]*answer    // by status
}

type answer struct {
	headers map[string]headerRule         // by canonical name
	content map[string]*jsonschema.Schema // by media type; nil: any body

	// lastValid is the latest JSON body that has passed its schema. Tests that fill a node get the same long answer many times.
	lastValid atomic.Pointer[validBody]
}

// validBody is a body with the schema that it has passed.
type validBody struct {
	schema *jsonschema.Schema
	text   string
}

type headerRule struct {
	required bool
	schema   *jsonschema.Schema
}

const anyMethod = "ANY"

// location is the name of the document in the compiler.
const location = "weir:openapi.json"

// Read reads a document, in YAML or JSON.
func Read(text []byte) (*Document, error) {
	data, err := yamljson.Convert(text)
	if err != nil {
		return nil, fmt.Errorf("apitest: %w", err)
	}
	root, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("apitest: %w", err)
	}
	closeAnswers(root)
	d := &Document{compiler: jsonschema.NewCompiler()}
	d.root, _ = root.(map[string]any)
	d.compiler.AssertFormat()
	if err := d.compiler.AddResource(location, root); err != nil {
		return nil, fmt.Errorf("apitest: %w", err)
	}
	if d.problem, err = d.compile("/components/schemas/Problem"); err != nil {
		return nil, err
	}
	paths, _ := d.root["paths"].(map[string]any)
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		item, _ := paths[path].(map[string]any)
		for _, method := range []string{"get", "put", "post", "delete", "options", "head", "patch", "trace"} {
			if item[method] == nil {
				continue
			}
			o, err := d.operation(method, path, item)
			if err != nil {
				return nil, fmt.Errorf("%s %s: %w", strings.ToUpper(method), path, err)
			}
			d.Operations = append(d.Operations, o)
		}
	}
	return d, nil
}

// closeAnswers forbids members that the schema of an object does not name, unless the schema
// has additionalProperties. It also enforces x-const like const.
func closeAnswers(node any) {
	switch node := node.(type) {
	case map[string]any:
		if node["type"] == "object" && node["properties"] != nil && node["additionalProperties"] == nil {
			node["additionalProperties"] = false
		}
		if value, ok := node["x-const"]; ok {
			node["const"] = value
		}
		for _, value := range node {
			closeAnswers(value)
		}
	case []any:
		for _, value := range node {
			closeAnswers(value)
		}
	}
}

func (d *Document) operation(method, path string, item map[string]any) (*Operation, error) {
	node, _ := item[method].(map[string]any)
	o := &Operation{Method: strings.ToUpper(method), Path: path, answers: make(map[int]*answer)}
	for _, of := range []map[string]any{d.root, item, node} { // the innermost value counts
		if security, ok := of["security"].([]any); ok {
			o.Role = strings.Join(texts(security, "token"), " or ")
		}
	}
	if item["servers"] != nil || node["servers"] != nil {
		return nil, errors.New("servers would overrule the host that a generated client is given; use x-ports")
	}
	ports, _ := item["x-ports"].([]any)
	for _, port := range ports {
		o.Ports = append(o.Ports, fmt.Sprint(port))
	}
	if node["x-any-method"] == true {
		o.Method = anyMethod
	}
	here := pointer("paths", path, method)
	var err error
	_, body := d.resolve(here + "/requestBody")
	content, _ := body["content"].(map[string]any)
	if body["required"] == true && content["application/octet-stream"] == nil { // the server ignores optional bodies, and bytes have no schema
		if o.request, err = d.compile(here + "/requestBody/content/application~1json/schema"); err != nil {
			return nil, err
		}
	}
	responses, _ := node["responses"].(map[string]any)
	for code := range responses {
		status, err := strconv.Atoi(code)
		if err != nil {
			return nil, fmt.Errorf("status %q is not a number", code)
		}
		if o.answers[status], err = d.answer(here + pointer("responses", code)); err != nil {
			return nil, fmt.Errorf("%d: %w", status, err)
		}
	}
	return o, nil
}

// texts returns one member of each object. If that is a list, it returns the first element.
func texts(objects []any, member string) (texts []string) {
	for _, object := range objects {
		object, _ := object.(map[string]any)
		value := object[member]
		if list, ok := value.([]any); ok && len(list) > 0 {
			value = list[0]
		}
		texts = append(texts, fmt.Sprint(value))
	}
	return texts
}

func (d *Document) answer(at string) (*answer, error) {
	at, node := d.resolve(at)
	a := &answer{headers: make(map[string]headerRule), content: make(map[string]*jsonschema.Schema)}
	headers, _ := node["headers"].(map[string]any)
	for name := range headers {
		there, header := d.resolve(at + pointer("headers", name))
		schema, err := d.compile(there + "/schema")
		if err != nil {
			return nil, err
		}
		a.headers[http.CanonicalHeaderKey(name)] = headerRule{header["required"] == true, schema}
	}
	content, _ := node["content"].(map[string]any)
	for media, value := range content {
		a.content[media] = nil
		if value, _ := value.(map[string]any); value["schema"] == nil {
			continue
		}
		schema, err := d.compile(at + pointer("content", media) + "/schema")
		if err != nil {
			return nil, err
		}
		a.content[media] = schema
	}
	return a, nil
}

func (d *Document) compile(at string) (*jsonschema.Schema, error) {
	schema, err := d.compiler.Compile(location + "#" + at)
	if err != nil {
		return nil, fmt.Errorf("apitest: %w", err)
	}
	return schema, nil
}

// resolve returns the object at a JSON pointer. If that is a reference, it returns the
// target and its pointer.
func (d *Document) resolve(at string) (string, map[string]any) {
	node := d.root
	for token := range strings.SplitSeq(at[1:], "/") {
		node, _ = node[unescape.Replace(token)].(map[string]any)
	}
	if ref, ok := node["$ref"].(string); ok {
		return d.resolve(strings.TrimPrefix(ref, "#"))
	}
	return at, node
}

var (
	escape   = strings.NewReplacer("~", "~0", "/", "~1", "{", "%7B", "}", "%7D")
	unescape = strings.NewReplacer("~1", "/", "~0", "~", "%7B", "{", "%7D", "}")
)

// pointer returns the JSON pointer for a path of members, escaped for use in a URL.
func pointer(members ...string) string {
	var b strings.Builder
	for _, m := range members {
		b.WriteString("/" + escape.Replace(m))
	}
	return b.String()
}

// Statuses returns the statuses that the operation may answer in rising order.
func (o *Operation) Statuses() []int { return slices.Sorted(maps.Keys(o.answers)) }
