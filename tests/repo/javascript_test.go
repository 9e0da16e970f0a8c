package repo

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"weir/policy"
	"weir/tests/kit/nodetest"
)

func TestTypeScriptDeclaresEveryMemberOfRequests(t *testing.T) {
	declared := make(map[string]string) // by name
	for _, text := range strings.Split(nodetest.ReadFile(t, "../../clients/js/src/types.ts"), "\nexport ")[1:] {
		declared[strings.Fields(text)[1]] = text
	}
	for of, request := range map[string]any{"ApiRequest": policy.Request{}, "AllowanceRequest": policy.OperationRequest{}, "Check": policy.Limit{}} {
		for _, member := range members("", reflect.TypeOf(request)) {
			field := strings.ReplaceAll(strings.Split(member, "`")[1], ",omitzero", "")
			in, name, below := strings.Cut(field, ".")
			text := declared[strings.ToUpper(in[:1])+in[1:]] // caller.ip is in Caller
			if !below {
				name, text = in, declared[of]+declared["Api"+of]
				switch of {
				case "ApiRequest":
					text += declared["Details"] + declared["Receipt"]
				case "Check":
					text += declared["AnyCheck"] + declared["Pace"]
				}
			}
			if !regexp.MustCompile(`\b` + name + `\??: `).MatchString(text) {
				t.Errorf("types.ts lacks %s of %s", member, of)
			}
		}
	}
}

// members returns the JSON members of a struct with their types.
func members(of string, t reflect.Type) (list []string) {
	for field := range t.Fields() {
		if field.Tag.Get("json") == "-" {
			continue
		}
		name, value := of+field.Tag.Get("json"), field.Type
		if value.Kind() == reflect.Pointer {
			value = value.Elem()
		}
		words := map[reflect.Kind]string{reflect.String: "text", reflect.Bool: "boolean", reflect.Int64: "integer", reflect.Slice: "list of texts"}
		what := words[value.Kind()]
		if value.Kind() == reflect.Map {
			what = "object of " + words[value.Elem().Kind()] + "s"
		}
		if value.Kind() == reflect.Struct {
			list = append(list, members(name+".", value)...)
			continue
		}
		list = append(list, "`"+name+"` "+what)
	}
	return list
}
