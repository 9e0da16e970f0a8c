package integration_test

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/policy"
)

// The client's requests have exactly the members that weir reads.
func TestRequestsHaveEveryMember(t *testing.T) {
	request, allowance := weir.Request{}, weir.AllowanceRequest{}
	fill(reflect.ValueOf(&request).Elem())
	fill(reflect.ValueOf(&allowance).Elem())
	allowance.Delay = 90 * time.Minute
	for request, read := range map[any]any{&request: new(policy.Request), &allowance: new(policy.OperationRequest)} {
		text, err := json.Marshal(request)
		if err != nil {
			t.Fatal(err)
		}
		dec := json.NewDecoder(bytes.NewReader(text))
		dec.DisallowUnknownFields()
		if err := dec.Decode(read); err != nil {
			t.Errorf("%v in %s", err, text)
		}
		for _, name := range empty("", reflect.ValueOf(read).Elem()) {
			if name == "Place" || name == "Waited" { // Only Limit and Acquire send these, so a Request has no fields for them.
				continue
			}
			t.Errorf("%T lacks %s", request, name)
		}
	}
}

// fill sets v and everything in it to values that are not zero.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			fill(field)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		value := reflect.New(v.Type().Elem()).Elem()
		fill(value)
		v.SetMapIndex(reflect.ValueOf("k"), value)
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	}
}

// empty returns the names of all fields in v with a zero value, after the prefix.
func empty(prefix string, v reflect.Value) (names []string) {
	for field, value := range v.Fields() {
		switch {
		case field.Tag.Get("json") == "-": // no body can set it
		case value.IsZero():
			names = append(names, prefix+field.Name)
		case value.Kind() == reflect.Struct:
			names = append(names, empty(prefix+field.Name+".", value)...)
		}
	}
	return names
}

// sentFor returns the body that Decide sends for a request.
func sentFor(t *testing.T, request weir.Request) string {
	node, client := newPlanner(t, `"*": [a]`)
	client.Decide(t.Context(), request) // it does not matter whether the node rejects the request
	return node.latest
}

// The client's own encoder writes what the tags of Request describe.
func TestDecideSendsEveryField(t *testing.T) {
	var request weir.Request
	fill(reflect.ValueOf(&request).Elem())
	want, _ := json.Marshal(request)
	same(t, "the body", sentFor(t, request), string(want))
}

// Without flags, a peek has the plan that weir remembers. An empty list asks for the ordinary limit.
func TestEmptyFlagsAreSentAndNilIsNot(t *testing.T) {
	for want, flags := range map[string][]string{`{"caller":{}}`: nil, `{"caller":{"flags":[]}}`: {}} {
		request := weir.Request{Caller: weir.Caller{Flags: flags}}
		if got := sentFor(t, request); got != want {
			t.Errorf("the client sends %s, want %s", got, want)
		}
		if got, _ := json.Marshal(request); string(got) != want {
			t.Errorf("json.Marshal returns %s, want %s", got, want)
		}
	}
}
