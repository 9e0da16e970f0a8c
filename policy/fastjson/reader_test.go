package fastjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"weir/policy"
)

var usualTexts = []string{
	`{"route":"GET /guilds/:guild_id","params":{"guild_id":"42"},"caller":{"account":"1001","credential":"bot","bot":true,"flags":["A","B"],"ip":"203.0.113.7"},"locale":"pt-BR","accept_language":"pt;q=0.8"}`,
	` { "buckets" : [ "a" , "b" ] , "when" : [ ] , "email" : "a@b.c" , "action" : "charge" , "cost" : 0 , "mode" : "all" , "limits" : { "a" : 0 , "b" : 7 } , "caller" : { "application" : "é" } } `,
	`{"buckets":[],"params":{},"caller":{"bot":false,"flags":[]}}`,
	`{}`, `{"method":"GET","path":"/a/7","costs":{"a":0,"b":7},"can_wait":true}`,
	`{"action":"impose","subject":{"email":"e","ip":"i","account":"a","ticket":"t","channel":"c","guild":"g","message":"m","reporter":"r","phone":"p","code":"o","interval":30,"changed":false,"bot":true,"bypass":true,"guild_channel":false,"path":"x"},"delay":"45s","locale":"l","accept_language":"al"}`,
	`{"caller":{"account":18446744073709551616,"application":0},"params":{"a": -7 }}`, `{"subject":{"guild":42}}`,
	`{"params":[],"limits":[ ],"costs":[],"when":{},"undo":{ },"caller":{"flags":{}}}`, `{"caller":[]}`, `{"subject":[]}`,
	`{"place":"0a","waited":0}`, `{"waited": 12.345 }`, `{"waited":0.30000000000000004}`, `{"waited":99999999999999999999}`,
	`{"subject":{"interval":0}}`, `{"subject":{"interval":9223372036854775807}}`,
}

// unusualTexts are invalid, or have something that the reader leaves to Decode.
var unusualTexts = []string{
	`{"route":"a","peek":true}`, `{"route":"a","peek":false}`,
	``, ` `, `{`, `}`, `[]`, `null`, `{"route":"a"} x`, `{"route":"a"}{}`, `{"route":"a",}`, `{,}`, `{"route" "a"}`, `{"route":}`,
	`{"route":"a","route":"a"}`, `{"caller":{"ip":"a","ip":"a"}}`, `{"params":{"a":"1","a":"2"}}`, `{"Route":"a"}`, `{"x":1}`, `{"caller":{"x":1}}`,
	`{"route":1}`, `{"route":null}`, `{"route":["a"]}`, `{"route":{}}`, `{"caller":{"bot":"true"}}`, `{"caller":{"bot":truex}}`, `{"caller":{"bot":tru`,
	`{"limits":{"a":null}}`, `{"limits":{"a":1,"a":2}}`, `{"limits":{"a":"1"}}`, `{"buckets":"a"}`, `{"buckets":["a",]}`, `{"buckets":[1]}`, `{"buckets":["a"`,
	"{\"route\":\"\xff\"}", "{\"\xff\":\"a\"}", "{\"params\":{\"\xc0\x80\":\"a\"}}", "{\"route\":\"a\x00\"}", "{\"route\":\"a\n\"}", `{"route":"\ud800"}`, `{"route":"\u0041"}`, `{"route":"a`,
	`{"subject":{"interval":-1}}`, `{"subject":{"interval":01}}`, `{"subject":{"interval":1.0}}`, `{"subject":{"interval":1e1}}`, `{"subject":{"interval":9223372036854775808}}`, `{"subject":{"interval":}}`, `{"subject":{"interval":1`,
	`{"params":{"a":01}}`, `{"params":{"a":-}}`, `{"params":{"a":- 1}}`, `{"params":{"a":1.0}}`, `{"params":{"a":1"b":2}}`, `{"caller":{"account":1e1}}`, `{"caller":{"account":`,
	`{"params":[}}`, `{"when":{]}`, `{"when":[{}}`, `{"caller":[{}}`, `{"params":["a"]}`, `{"when":{"a":"b"}}`, `{"cost":[]}`,
	`{"waited":-1}`, `{"waited":01}`, `{"waited":1.}`, `{"waited":.5}`, `{"waited":1e-3}`,
	`{"waited":"1"}`, `{"waited":null}`, `{"waited":1`,
	`{"subject":{"bot":null}}`, `{"subject":{"email":"a","email":"b"}}`, `{"test":{"enforce":true}}`,
}

// arrays are bodies of several requests. Each is read like a body of its own.
var arrays = []string{
	`[{"route":"GET /a","caller":{"account":"1"}},{"buckets":["a"],"action":"peek"}]`, "\n[ {} , {\"params\":{\"id\":\"42\"}} ] ", `[{}]`, `[]`, `[{},]`, `[{}`, `[{}]]`, `[{}] x`,
	`[{"route":"GET /a"},7,null,"x",[]]`, `[{"action":"peek","action":"peek"}]`, `[{"allowed":true}]`, "[{},{\"route\":\"\xff\"}]",
	`[[]]`, `[{"route":"r","buckets":{},"undo":[]},{"action":"refund","undo":{}}]`,
	listOf(1000, `{}`), listOf(1001, `{}`), listOf(1000, `{`), listOf(500, `{"buckets":["a"],"action":"peek"},{"buckets":["a"]}`),
}

// listOf returns an array with n copies of the text.
func listOf(n int, text string) string {
	return "[" + strings.TrimSuffix(strings.Repeat(text+",", n), ",") + "]"
}

func readRequest(text string) (policy.Request, bool) {
	var req policy.Request
	r := reader{text: text, params: make(map[string]string)}
	ok := r.request(&req) && r.end()
	return req, ok
}

func readOperation(text string) (policy.OperationRequest, bool) {
	var req policy.OperationRequest
	r := reader{text: text}
	ok := r.operation(&req) && r.end()
	return req, ok
}

func TestReaderReadsUsualTexts(t *testing.T) {
	for _, text := range usualTexts {
		_, request := readRequest(text)
		_, operation := readOperation(text)
		if !request && !operation {
			t.Errorf("gave up: %s", text)
		}
	}
	for _, text := range unusualTexts {
		if _, ok := readRequest(text); ok {
			t.Errorf("read as a request: %q", text)
		}
		if _, ok := readOperation(text); ok {
			t.Errorf("read as an operation: %q", text)
		}
	}
}

// FuzzReader checks that Decode and encoding/json read every text that the reader accepts,
// with the same result.
func FuzzReader(f *testing.F) {
	for _, texts := range [][]string{usualTexts, unusualTexts, arrays} {
		for _, text := range texts {
			f.Add([]byte(text))
		}
	}
	for _, of := range requestTypes {
		for _, text := range append(emptyTexts(of, "[]"), emptyTexts(of, "{}")...) {
			f.Add([]byte(text))
		}
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if got, ok := readRequest(string(text)); ok {
			agree(t, text, &got, new(policy.Request), new(policy.Request))
		}
		if got, ok := readOperation(string(text)); ok {
			agree(t, text, &got, new(policy.OperationRequest), new(policy.OperationRequest))
		}
		var r Requests
		if r.readFast(string(text)) && r.IsArray {
			elements, err := Split(text)
			if err != nil || len(elements) != len(r.List) {
				t.Fatalf("%q: read as %d requests, but %v of %d", text, len(r.List), err, len(elements))
			}
			for i, element := range elements {
				alone, _ := readRequest(string(element))
				agree(t, element, &alone, new(policy.Request), new(policy.Request))
				dropUnsetLists(&alone)
				if got := r.List[i].Request; !reflect.DeepEqual(got, alone) {
					t.Fatalf("%q was read as %+v in its array, not as %+v", element, got, alone)
				}
			}
		}
	})
}

var emptyValue = regexp.MustCompile(`^(\[\s*\]|\{\s*\})`)

// agree checks that Decode and encoding/json read the text like the reader.
func agree(t *testing.T, text []byte, got, strict, standard any) {
	t.Helper()
	if err := Decode(text, strict); err != nil {
		t.Fatalf("%q was read, but %v", text, err)
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.DisallowUnknownFields()
	var mismatch *json.UnmarshalTypeError
	if err := dec.Decode(standard); errors.As(err, &mismatch) && mismatch.Value == "number" && mismatch.Type.Kind() == reflect.String {
		standard = strict // encoding/json reads no integer IDs
	} else if mismatch != nil && emptyValue.Match(text[max(0, mismatch.Offset-1):]) {
		standard = strict // nor empty collections with the other bracket
	} else if err != nil {
		t.Fatalf("%q was read, but %v", text, err)
	}
	for _, other := range []any{strict, standard} {
		if !reflect.DeepEqual(got, other) {
			t.Fatalf("%q was read as %+v, not as %+v", text, got, other)
		}
	}
}

// Requests reuse memory, but nothing of one body appears in the next.
func TestBodiesDoNotMix(t *testing.T) {
	var used Requests
	for _, text := range []string{
		`[{"buckets":["a"],"params":{"x":"1"},"when":["w"],"caller":{"credential":"bot","bot":true,"flags":["F"]}},{"action":"peek"}]`,
		`{"method":"GET","path":"/a","costs":{"a":2},"can_wait":true}`,
		`{"route":"r"}`,
		`[{"route":"r"},{"buckets":[],"params":{"y":"2"},"caller":{"bot":false,"credential":"session"}}]`,
		`[{},7]`,
	} {
		var fresh Requests
		err, other := used.Read([]byte(text)), fresh.Read([]byte(text))
		if err != nil || other != nil || len(used.List) != len(fresh.List) {
			t.Fatalf("%s: %v, %v", text, err, other)
		}
		for i := range used.List {
			if !reflect.DeepEqual(used.List[i].Request, fresh.List[i].Request) {
				t.Errorf("%s, %d: %+v, not %+v", text, i, used.List[i].Request, fresh.List[i].Request)
			}
		}
	}
}

func BenchmarkDecode(b *testing.B) {
	text := []byte(`{"route":"GET /guilds/:guild_id/emojis","params":{"guild_id":"42"},"caller":{"account":"000000001001","credential":"session","ip":"203.0.113.7"}}`)
	b.Run("fast", func(b *testing.B) {
		b.ReportAllocs()
		var r Requests
		for b.Loop() {
			if !r.readFast(string(text)) {
				b.Fatal("gave up")
			}
		}
	})
	b.Run("strict", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			var req policy.Request
			if err := Decode(text, &req); err != nil {
				b.Fatal(err)
			}
		}
	})
}
