package file

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"weir/internal/yamljson"
)

const schemaPath = "../../docs/policy.schema.json"

// collect adds the schemas of all fields by their path, and the words that they offer.
func collect(s *jsonschema.Schema, path string, schemas map[string]*jsonschema.Schema, words map[string][]string) {
	if s == nil {
		return
	}
	if s.Enum != nil {
		for _, word := range s.Enum.Values {
			words[path] = append(words[path], fmt.Sprint(word))
		}
	}
	for _, alternative := range append(slices.Clip(s.AnyOf), s.Ref) {
		collect(alternative, path, schemas, words)
	}
	for name, field := range s.Properties {
		schemas[path+"/"+name] = field
		collect(field, path+"/"+name, schemas, words)
	}
	entry, _ := s.AdditionalProperties.(*jsonschema.Schema)
	collect(entry, path+"/"+unknown, schemas, words)
}

func TestSchemaHasTheFieldsAndWordsOfTheParser(t *testing.T) {
	schemas, offered := map[string]*jsonschema.Schema{}, map[string][]string{}
	collect(jsonschema.NewCompiler().MustCompile(schemaPath), "", schemas, offered)
	eachField(nil, func(path []string) {
		name, words := "/"+strings.Join(path, "/"), wordsOf(path)
		if schemas[name] == nil {
			t.Fatalf("the schema lacks %s", name)
		}
		for _, word := range words {
			if err := schemas[name].Validate(word); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		for _, word := range offered[name] {
			if words != nil && !slices.Contains(words, word) {
				t.Errorf("%s: the parser refuses %s", name, word)
			}
		}
		delete(schemas, name)
	})
	for name := range schemas {
		t.Errorf("the parser lacks %s", name)
	}
}

func TestSchemaAndParserAgreeOnFiles(t *testing.T) {
	var sources []string
	examples, _ := filepath.Glob("../../examples/*.yaml")
	for _, path := range append(examples, "default.yaml", "testdata/pricing.yaml", "../../cli/starter.yaml") {
		sources = append(sources, readPage(t, path))
	}
	for _, fields := range []string{
		"limit: 1", "window: 1s", "limit: -1, window: 1s", "limit: '1_000', window: 1 minute", "limit: 1, window: 60",
		"limit: 1, window: 1s, period: day", "limit: 50000000000, period: day", "limit: 50000000001, period: day",
		"limit: 1, hold: 1s, status: 399", "limit: 1, hold: 1s, status: 599", "limit: 1, hold: 1s, key: [org]", "limit: 1, hold: 1s, keys: []",
		"limit: 1, hold: 1s, wait: 1s, queue: 10000", "limit: 1, hold: 1s, wait: 1s, queue: 10001", "limit: 1, hold: 1s, wait: 1s, queue: 0",
	} {
		sources = append(sources, "version: 1\nbuckets: {a: {"+fields+"}}")
	}
	for _, buckets := range []string{"[{a: 0}]", "{a: 1_000}", "[{a: -1}]", "[{a: many}]", "[{}]", "{}", "[{a: 50000000001}]"} {
		sources = append(sources, "version: 1\nbuckets: {a: {limit: 1, window: 1s}}\nroutes: {ANY /: "+buckets+"}")
	}
	const global, byEmail = "global: {limit: 1, window: 1s}\n", "buckets: {a: {limit: 1, window: 1s, keyed_by: email}}\n"
	for _, rest := range []string{"", global, byEmail, global + byEmail, global + "buckets: {a: {limit: 1, window: 1s}}"} {
		for _, kind := range []string{"quota", "lockout", "'lockout:a'", "lockout, cleared_by_succeed: false"} {
			sources = append(sources, "version: 1\nallowances: {o: {r: {key: email, limit: 5, window: 1m, kind: "+kind+"}}}\n"+rest)
		}
	}
	schema := jsonschema.NewCompiler().MustCompile(schemaPath)
	for _, source := range sources {
		text, err := yamljson.Convert([]byte(source))
		if err != nil {
			t.Fatalf("%.100s: %v", source, err)
		}
		document, _ := jsonschema.UnmarshalJSON(bytes.NewReader(text))
		_, _, err = Parse("p.yaml", []byte(source))
		if invalid := schema.Validate(document); (invalid == nil) != (err == nil) {
			t.Errorf("%.100s\nparser: %v\nschema: %v", source, err, invalid)
		}
	}
}
