package httpfront

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/fabric"
	"weir/tests/kit/fronttest"
)

const nullRules = `version: 1
buckets:
  plain: {limit: 100000, period: hour, key: [account], report: true}
  tokens: {limit: 100000, window: 1d, key: [params.org], counts: costs.tokens}
routes: {GET /plain: [plain, tokens]}
allowances: {greet: {r: {kind: lockout, key: account, limit: 999, window: 1h, cleared_by_succeed: false}}}
`

// nullBodies has valid requests for each endpoint that reads JSON.
var nullBodies = map[string][]string{
	"/v1/decide": withActions([]string{"take", "charge", "refund", "peek", "reset"},
		`"route":"GET /plain","caller":{"account":"1"},"params":{"org":"acme"}`,
		`"buckets":["plain","tokens"],"caller":{"account":"1"},"params":{"org":"acme"},"cost":2,"costs":{"tokens":3}`),
	"/v1/allowances/{operation}": withActions([]string{"fail", "take", "peek"}, `"subject":{"account":"1"}`),
	"/v1/check": withActions([]string{"take", "charge", "refund", "peek", "reset"},
		`"checks":[{"key":"k","limit":1000,"window":"1h"},{"key":"k","limit":1000,"period":"day","cost":2}]`),
	"/v1/why": {`{"account":"1"}`},
	"/v1/inspect": {
		`{"route":"GET /plain","caller":{"account":"1"},"params":{"org":"acme"}}`,
		`{"checks":[{"key":"k","limit":1000,"window":"1h"}]}`,
		`{"operation":"greet","subject":{"account":"1"}}`,
	},
	"/v1/policy/reload":  {}, // its body is ignored
	"/v1/policy/preview": {`{"policy":"version: 1"}`},
	"/v1/customers":      {`{"search":"2","limit":5}`},
	"/v1/forget":         {`{"member":"gone"}`},
	"/v1/key-hash":       {`{"key":"k"}`},
	"/v1/correct":        {`{"action":"refund","bucket":"tokens","key":{"org":"acme"},"units":1}`},
	"/v1/counts":         {`{"action":"refund","route":"GET /plain","caller":{"account":"2"}}`},
	"/v1/dismiss":        {`{}`},
	"/v1/purge":          {`{"up_to":1,"dry_run":true}`},
	"/v1/block":          {`{"caller":{"account":"2"},"for":"1h"}`, `{"params":{"org":"globex"},"for":"1h"}`},
	"/v1/unblock":        {`{"caller":{"account":"2"}}`, `{"params":{"org":"globex"}}`},
	"/v1/overrides":      {`{"account":"3","limits":{"plain":5},"extra":{"plain":1}}`, `[{"params":{"org":"globex"},"flags":[]}]`},
}

// withActions returns a request for each action and set of fields, alone and in a list.
func withActions(actions []string, sets ...string) (bodies []string) {
	for _, action := range actions {
		for _, fields := range sets {
			body := `{"action":"` + action + `",` + fields + `}`
			bodies = append(bodies, body, "["+body+"]")
		}
	}
	return bodies
}

// Jackson and serde write an unset field as null. Two nodes get the same requests, but one gets null where the other gets nothing.
func TestNullInAnyOptionalFieldCountsAsLeftOut(t *testing.T) {
	text, err := exactAPI()
	same(t, "error", err, nil)
	api := description(fronttest.Parse[map[string]any](t, string(text)))
	virtually(t, func(t *testing.T, w *world) {
		plain := w.Start(setup{Rules: nullRules})
		twins := &world{T: t, Net: fabric.New(), Clock: w.Clock}
		nulled := twins.Start(setup{Rules: nullRules})
		for _, path := range slices.Sorted(maps.Keys(api.at("paths"))) {
			schema := api.at("paths", path, "post", "requestBody", "content", "application/json", "schema")
			if schema != nil && nullBodies[path] == nil {
				t.Errorf("nullBodies lacks %s", path)
			}
			for _, text := range nullBodies[path] {
				body := fronttest.Parse[any](t, text)
				for _, n := range []*node{plain, nulled} {
					if _, answer := postValue(n, path, body); !strings.HasPrefix(answer, "200 ") {
						t.Errorf("%s %s: %s", path, text, answer)
					}
				}
				api.eachOptional(schema, body, func(object map[string]any, field string) {
					delete(object, field)
					_, want := postValue(plain, path, body)
					object[field] = nil
					sent, got := postValue(nulled, path, body)
					same(t, path+" "+sent, got, want)
				})
			}
		}
	})
}

// postValue returns the text of a request, and the status and body of its answer.
func postValue(n *node, path string, body any) (sent, answer string) {
	text, err := json.Marshal(body)
	same(n.T, "error", err, nil)
	address := n.Admin
	if slices.Contains(served, "POST "+path+" api decide") {
		address = n.API
	}
	r := n.SendAs("POST", address+strings.Replace(path, "{operation}", "greet", 1), string(text), "Content-Type", "application/json")
	return string(text), fmt.Sprint(r.Status, " ", r.Body)
}

// description is an object of the OpenAPI document.
type description map[string]any

func (d description) at(names ...string) description {
	for _, name := range names {
		d, _ = d[name].(map[string]any)
	}
	return d
}

// eachOptional visits the optional fields that a schema gives to the objects in a value, and to the objects that could
// be added to those. It undoes what visit does to the field.
func (d description) eachOptional(schema description, value any, visit func(object map[string]any, field string)) {
	if ref, ok := schema["$ref"].(string); ok {
		schema = d.at(strings.Split(ref, "/")[1:]...)
	}
	alternatives, _ := schema["oneOf"].([]any)
	for _, alternative := range alternatives {
		d.eachOptional(alternative.(map[string]any), value, visit)
	}
	if list, ok := value.([]any); ok && schema["items"] != nil {
		for _, element := range list {
			d.eachOptional(schema.at("items"), element, visit)
		}
	}
	object, ok := value.(map[string]any)
	if !ok || !schema.hasFieldsOf(object) {
		return
	}
	required, _ := schema["required"].([]any)
	for _, field := range slices.Sorted(maps.Keys(schema.at("properties"))) {
		was, isSet := object[field]
		if !isSet {
			object[field] = map[string]any{}
		}
		d.eachOptional(schema.at("properties", field), object[field], visit)
		if !slices.Contains(required, any(field)) {
			visit(object, field)
		}
		object[field] = was
		if !isSet {
			delete(object, field)
		}
	}
}

func (d description) hasFieldsOf(object map[string]any) bool {
	for field := range object {
		if d.at("properties")[field] == nil {
			return false
		}
	}
	return true
}
