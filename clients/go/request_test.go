package weir

import (
	"encoding/json"
	"fmt"
	"testing"
)

func TestJSONWithTheFieldPeekDoesNotBecomeATake(t *testing.T) {
	for _, value := range []string{"true", "false"} {
		err := json.Unmarshal([]byte(`{"route":"GET /a","peek":`+value+`}`), new(Request))
		same(t, value, fmt.Sprint(err), "json: cannot unmarshal bool into Go struct field Request.peek of type weir.useActionPeek")
	}
}

// Programs store requests and their parts with encoding/json.
func TestRequestTypesRoundTrip(t *testing.T) {
	for text, value := range map[string]any{
		`{"route":"GET /a","action":"peek","caller":{},"accept_language":"de"}`: new(Request),
		`{"subject":{"ip":"::1"},"accept_language":"de"}`:                       new(AllowanceRequest),
		`{"account":"7","ip":"::1"}`:                                            new(Caller),
		`{"enforce":false,"global_limit":5}`:                                    new(Test),
		`{"guild_channel":false}`:                                               new(Subject),
		`{"key":"k","limit":1}`:                                                 new(Check),
	} {
		same(t, "error", json.Unmarshal([]byte(text), value), nil)
		again, _ := json.Marshal(value)
		same(t, "JSON", string(again), text)
	}
}
