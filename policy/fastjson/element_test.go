package fastjson

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func FuzzDecodeElementIsDecode(f *testing.F) {
	type element struct {
		Account string            `json:"account"`
		Params  map[string]string `json:"params"`
		Flags   []string          `json:"flags"`
		Limits  map[string]int64  `json:"limits"`
		Day     *int64            `json:"billing_day"`
	}
	for _, text := range []string{
		`{"account":"ann","params":{"org":"acme"},"flags":["PRO"],"limits":{"monthly":5},"billing_day":3}`,
		`{"flags":[],"limits":{}}`, `{"limits":{"monthly":null}}`, `{"limits":{"monthly":1e3},"billing_day":-0}`,
		`{"flags":["PRO"],"account":7}`, `{"account":"a","account":"b"}`, `{"other":1}`, "\ufeff{}", `{} {}`, `[]`,
		`{"flags":[` + strings.Repeat(`"",`, MaxStrings) + `""]}`,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var want element
		wantErr := Decode(text, &want)
		got, err := DecodeElement[element](text)
		if fmt.Sprint(err) != fmt.Sprint(wantErr) {
			t.Fatalf("%s: got the error %v, want %v", text, err, wantErr)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %#v, want %#v", text, got, want)
		}
	})
}
