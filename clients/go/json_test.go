package weir

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
)

// The reader decodes an answer as encoding/json does.
func TestReaderMatchesStandardLibrary(t *testing.T) {
	forRandomValues(func(draw random) {
		bucket := func() Bucket {
			return Bucket{
				Bucket: draw.text(), Allowed: draw.bool(), Limit: draw.int(), Remaining: draw.int(),
				RetryAfter: draw.delay(), ResetAfter: draw.delay(),
				Debt: draw.int(), Never: draw.bool(), Enforced: oneOf(draw, nil, new(false), new(true)),
			}
		}
		sent := Decision{
			Allowed: draw.bool(), Reason: draw.text(), Status: draw.int(), Headers: draw.textMap(draw.text),
			Body:    json.RawMessage(oneOf(draw, `{"a":[1,{"b":"}\""}],"c":1e-5}`, `[]`, `"]"`, `7`, `true`)),
			Effects: several(draw, 3, draw.text), Degraded: draw.bool(),
			Buckets: several(draw, 3, bucket), SlowModeLeft: draw.delay(),
			Taken: draw.bool(), CanBypass: draw.bool(), Delay: draw.delay(),
		}
		if draw.bool() {
			sent.NextAllowedAt = new(time.Unix(draw.Int64N(1e10), 0).UTC())
		}
		if draw.bool() {
			sent.Error = &Problem{Status: 400, Title: draw.text()}
		}
		answer, err := json.MarshalIndent(sent, "", oneOf(draw, "", " ", "\t"))
		if err != nil {
			t.Fatal(err)
		}
		var want, got Decision
		if err := json.Unmarshal(answer, &want); err != nil {
			t.Fatal(err)
		}
		r := reader{text: answer}
		if got.read(&r); !r.end() || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s\n got %+v\nwant %+v", answer, got, want)
		}
	})
}

// The usual order of members is only a shortcut.
func TestReaderLeavesTheUsualOrderAnywhere(t *testing.T) {
	const usual = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[` +
		`{"bucket":"a","allowed":true,"limit":5,"remaining":4,"retry_after":0.5,"reset_after":12,"used":1},` +
		`{"bucket":"b\u00fc","allowed":false,"limit":null,"remaining":-1},{"bucket":"a"},{"bucket":null}]}`
	want := Decision{Allowed: true, Effects: []string{}, Buckets: []Bucket{
		{Bucket: "a", Allowed: true, Limit: 5, Remaining: 4, RetryAfter: Delay{time.Second / 2}, ResetAfter: Delay{12 * time.Second}, Used: 1},
		{Bucket: "bü", Remaining: -1}, {Bucket: "a"}, {},
	}}
	for i, c := range usual {
		text := usual[:i] + map[rune]string{',': `,"new":1`, ':': " "}[c] + usual[i:]
		if !json.Valid([]byte(text)) { // between two buckets
			continue
		}
		var got Decision
		r := reader{text: []byte(text)}
		if got.read(&r); !r.end() || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s\n got %+v\nwant %+v", text, got, want)
		}
	}
}

// Objects of strings are read as any other object, also where the shortcut gives up halfway.
func TestReaderOfStringsMatchesStandardLibrary(t *testing.T) {
	forRandomValues(func(draw random) {
		piece := func() string { return oneOf(draw, "", "a", ":", ",", "{", "}", `"`, `\`, "ü") }
		want := draw.textMap(func() string { return strings.Join(several(draw, 5, piece), "") })
		answer, _ := json.Marshal(want)
		var got map[string]string
		r := reader{text: answer}
		if r.strings(&got); !r.end() || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: got %q", answer, got)
		}
	})
	for _, text := range []string{`{"a"}`, `{"a":"b",}`, `{"a":"b"x}`, `{"a":"b}`, `{"a":"b""c":"d"}`, `{"a":1}`} {
		r := reader{text: []byte(text)}
		if r.strings(new(map[string]string)); r.end() {
			t.Errorf("%s is accepted", text)
		}
	}
}

// FuzzRead checks that the reader accepts any text without a panic, and that it rejects a valid
// answer without its last byte.
func FuzzRead(f *testing.F) {
	f.Add(allowedJSON)
	f.Add(refusedJSON)
	f.Add(`{"error":{"title":"Bad Request"}}`)
	f.Add(`[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[`)
	f.Add(`{"retry_after":9999999999999999999999,"buckets":null,"body":"\`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, a := range []answer{new(Decision), new(checkAnswer)} {
			r := reader{text: []byte(text)}
			a.read(&r)
			if !r.end() {
				continue
			}
			r = reader{text: []byte(text[:len(text)-1])}
			if a.read(&r); r.end() && text[len(text)-1] > ' ' {
				t.Errorf("%q without its last byte is still accepted", text)
			}
		}
	})
}

// Weir can decode a request, whatever characters it contains.
func TestWriterEscapesAnyText(t *testing.T) {
	forRandomValues(func(draw random) {
		sent := Request{Route: draw.text(), Params: oneOf(draw, nil, draw.textMap(draw.text)), Caller: Caller{Account: draw.text()}}
		var received struct {
			Route  string
			Params map[string]string
			Caller struct{ Account string }
		}
		if err := json.Unmarshal(sent.appendJSON(nil), &received); err != nil {
			t.Fatalf("%s: %v", sent.appendJSON(nil), err)
		}
		same := received.Route == sent.Route && received.Caller.Account == sent.Caller.Account && len(received.Params) == len(sent.Params)
		for name, value := range sent.Params {
			same = same && received.Params[name] == value
		}
		if !same {
			t.Fatalf("%+v arrives as %+v", sent, received)
		}
	})
}
