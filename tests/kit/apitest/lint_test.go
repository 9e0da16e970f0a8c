package apitest

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
)

func description(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../../httpfront/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// lint returns the errors of a document's examples.
func lint(t *testing.T, text string) error {
	t.Helper()
	d, err := Read([]byte(text))
	if err != nil {
		return err
	}
	return d.checkExamples("", d.root)
}

// checkExamples checks the examples in schemas and beside schemas.
func (d *Document) checkExamples(at string, node any) error {
	var wrong []error
	check := func(schemaAt string, example any) {
		schema, err := d.compile(schemaAt)
		if err == nil {
			err = schema.Validate(example)
		}
		if err != nil {
			wrong = append(wrong, fmt.Errorf("example of %s: %w", at, err))
		}
	}
	switch node := node.(type) {
	case map[string]any:
		if node["schema"] != nil && node["example"] != nil {
			check(at+"/schema", node["example"])
		}
		switch examples := node["examples"].(type) {
		case []any:
			for _, example := range examples {
				check(at, example)
			}
		case map[string]any:
			for _, example := range examples {
				check(at+"/schema", example.(map[string]any)["value"])
			}
		}
		for name, value := range node {
			wrong = append(wrong, d.checkExamples(at+pointer(name), value))
		}
	case []any:
		for i, value := range node {
			wrong = append(wrong, d.checkExamples(at+"/"+strconv.Itoa(i), value))
		}
	}
	return errors.Join(wrong...)
}

// The examples match their schemas. A system test checks that the rest is valid OpenAPI.
func TestDescriptionIsValid(t *testing.T) {
	if err := lint(t, description(t)); err != nil {
		t.Fatal(err)
	}
}

const small = `
openapi: 3.1.0
info: {title: small, version: '1'}
paths:
  /things/{name}:
    get:
      operationId: getThing
      parameters: [{name: name, in: path, required: true, schema: {type: string}}]
      responses:
        '200':
          description: A thing.
          content: {application/json: {schema: {$ref: '#/components/schemas/Thing'}, example: {size: 3}}}
    put:
      operationId: putThing
      parameters: [{name: name, in: path, required: true, schema: {type: string}}]
      responses: {'204': {description: It is there.}}
components:
  schemas:
    Problem: {type: object}
    Thing: {type: object, required: [size], properties: {size: {type: [integer, 'null'], maximum: 9}}, examples: [{size: 4}, {size: null}]}
`

func TestLintFindsFaults(t *testing.T) {
	if err := lint(t, small); err != nil {
		t.Fatal(err)
	}
	for _, fault := range []struct{ what, of, to string }{
		{"a reference to nothing", "schemas/Thing'", "schemas/Think'"},
		{"a path with its own servers", "    get:", "    servers: [{url: /}]\n    get:"},
		{"an example that is too large", "size: 3", "size: 10"},
		{"an example with a member too many", "size: 3", "size: 3, colour: red"},
		{"an example of a schema that is too large", "size: 4", "size: 10"},
		{"an example of a schema without its member", "size: 4", ""},
	} {
		if lint(t, strings.Replace(small, fault.of, fault.to, 1)) == nil {
			t.Errorf("%s is not found", fault.what)
		}
	}
}
