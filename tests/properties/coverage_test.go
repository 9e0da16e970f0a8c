package properties

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/model"
)

// The fields that the model leaves to other tests. Add a new field to the model and to the generators, unless it
// changes no count and no decision.
var (
	otherPolicyFields = []string{
		"response", "ratelimit_headers", // the form of answers
		"client_ip", "forward_auth", "strip_prefixes", // how a request finds its caller and its route
		"bypass_flag", "switches", "test_mode", // they turn all buckets off
		"on_unreachable", "on_full", // failures
		"allowances", // operations
	}
	otherBucketFields = []string{
		"status", "refusal", "scope", "section", // the form of answers
		"keyed_by", // an older spelling of key
	}
	otherRequestFields = []string{
		"method", "path", "when", // how a request finds its buckets
		"locale", "accept_language", "test",
	}
	otherOverrideFields = []string{"Reason", "By", "Verified", "At"}
)

func TestGeneratorsDrawEveryFieldOfAPolicy(t *testing.T) {
	type object struct{ Properties map[string]any }
	var schema struct {
		object
		Definitions struct{ Bucket object }
	}
	text, err := os.ReadFile("../../docs/policy.schema.json")
	if err == nil {
		err = json.Unmarshal(text, &schema)
	}
	if err != nil {
		t.Fatal(err)
	}
	var files strings.Builder
	for seed := range uint64(300) {
		files.WriteString(fileOf(newDice(seed, 0).policy()))
	}
	var drawn []string
	for _, match := range regexp.MustCompile(`(\w+):`).FindAllStringSubmatch(files.String(), -1) {
		drawn = append(drawn, match[1])
	}
	expectAll(t, "a policy", slices.Collect(maps.Keys(schema.Properties)), drawn, otherPolicyFields)
	expectAll(t, "a bucket", slices.Collect(maps.Keys(schema.Definitions.Bucket.Properties)), drawn, otherBucketFields)
}

func TestModelHasEveryFieldOfRequestsAndOverrides(t *testing.T) {
	expectAll(t, "a request", fieldNames[policy.Request](), fieldNames[model.Request](), otherRequestFields)
	expectAll(t, "an override", fieldNames[limiter.Override](), fieldNames[model.Override](), otherOverrideFields)
}

// fieldNames returns the JSON names of a struct's fields, or else those in Go.
func fieldNames[T any]() (names []string) {
	for field := range reflect.TypeFor[T]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" {
			name = field.Name
		}
		names = append(names, name)
	}
	return names
}

func expectAll(t *testing.T, owner string, fields, modelled, others []string) {
	t.Helper()
	for _, field := range fields {
		if !slices.Contains(modelled, field) && !slices.Contains(others, field) {
			t.Errorf("%s has the field %s, which the model lacks", owner, field)
		}
	}
	for _, field := range others {
		if !slices.Contains(fields, field) {
			t.Errorf("%s no longer has the field %s", owner, field)
		}
	}
}
