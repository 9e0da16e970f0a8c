package fastjson

import (
	"reflect"
	"strings"
	"testing"

	"weir/policy"
)

// emptyTexts returns a text for each map, object and list inside the type, with that field's value as given.
func emptyTexts(of reflect.Type, value string) (texts []string) {
	for field := range of.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "-" { // The field comes from a header.
			continue
		}
		inner := field.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		var values []string
		switch inner.Kind() {
		case reflect.Struct:
			values = append(emptyTexts(inner, value), value)
		case reflect.Map, reflect.Slice:
			values = []string{value}
		}
		for _, v := range values {
			texts = append(texts, `{"`+name+`": `+v+`}`)
		}
	}
	return texts
}

var requestTypes = []reflect.Type{reflect.TypeFor[policy.Request](), reflect.TypeFor[policy.OperationRequest]()}

func TestEveryEmptyCollectionIsReadWithEitherBracket(t *testing.T) {
	for _, of := range requestTypes {
		read := func(text string) any {
			value := reflect.New(of).Interface()
			if err := Decode([]byte(text), value); err != nil {
				t.Errorf("%s: %v", text, err)
			}
			return value
		}
		for _, text := range emptyTexts(of, "[]") {
			square := read(text)
			curly := read(strings.Replace(text, "[]", "{\n}", 1))
			if !reflect.DeepEqual(square, curly) {
				t.Errorf("%s: got %+v, but %+v with {}", text, square, curly)
			}
		}
		if Decode([]byte("[]"), reflect.New(of).Interface()) == nil {
			t.Errorf("[] is read as a whole %s", of)
		}
	}
}
