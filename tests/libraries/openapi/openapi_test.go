package openapi

import (
	"os"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"weir/internal/yamljson"
)

// This test is in the module tests/libraries so that applications do not inherit the validator's modules.
func TestDescriptionIsValidOpenAPI(t *testing.T) {
	validate := func(text string) error {
		data, err := yamljson.Convert([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		document, err := openapi3.NewLoader().LoadFromData(data)
		if err != nil {
			return err
		}
		return document.Validate(t.Context())
	}
	file, err := os.ReadFile("../../../httpfront/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := string(file)
	if err := validate(text); err != nil {
		t.Fatal(err)
	}
	for right, wrong := range map[string]string{
		"maximum:":            "most:",
		"type: integer":       "type: whole",
		"{operation}":         "{undescribed}",
		"operationId: decide": "operationId: check",
	} {
		if validate(strings.ReplaceAll(text, right, wrong)) == nil {
			t.Errorf("%q is not found", wrong)
		}
	}
}
