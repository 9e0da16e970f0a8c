package fastjson

import (
	"reflect"
	"strings"
	"testing"
)

const oneCheck = `{"key":"a","limit":5,"window":"1s"}`

var checkSeeds = []string{
	`{"checks":[` + oneCheck + `]}`,
	` { "mode" : "each" , "checks" : [ { "key" : "é" , "limit" : 10 , "window" : "1m30s" , "cost" : 0 , "group" : "g" } ] } `,
	`{"checks":[` + oneCheck + `,{"key":"a","limit":5,"window":"1000ms","cost":5},{"key":"a","limit":5,"window":"1d"}],"mode":"all"}`,
	`{"checks":[{"key":"a","limit":5,"window":"1s","cost":null,"group":null}],"mode":null}`,
	`{"checks":[{"key":"a","limit":5,"window":"1s","cost":9223372036854775807},{"key":"a","limit":5,"window":"1s","cost":9223372036854775807}]}`,
	`{"checks":[{"key":"a","limit":1000000000,"window":"366d"},{"key":"a","limit":4,"window":"366d"}]}`,
	`{"checks":` + listOf(1000, oneCheck) + `}`, `{"checks":` + listOf(1001, oneCheck) + `}`,
	`{"checks":` + listOf(100_000, `{}`) + `}`, `{"checks":` + listOf(1000, `0`) + `}`, `{"checks":` + listOf(1001, `{`) + `}`,
	`{"checks":[{"key":"\u0061","limit":5,"window":"1s"}]}`, `{"checks":[{"key":"\ud800","limit":5,"window":"1s"}]}`, "{\"checks\":[{\"key\":\"\xff\"}]}",
	`{"checks":[{"key":"a","limit":5.0,"window":"1s"}]}`, `{"checks":[{"key":"a","limit":1e1,"window":"1s"}]}`, `{"checks":[{"key":"a","limit":5,"window":"1s","cost":-1}]}`,
	`{"checks":[{"key":"a","key":"b"}]}`, `{"checks":[],"checks":[]}`, `{"checks":[{"allowed":true}]}`, `{"allowed":true}`, `{"mode":"allowed"}`,
	`{"action":"charge","checks":[{"key":"a","limit":0,"window":"1s"}]}`, `{"checks":[{"key":"a","window":"1s"}]}`,
	`{"checks":[{"key":9007199254740993,"group":-1,"limit":5,"window":"1s"}]}`,
	`{"checks":null}`, `{"checks":{}}`, `{"checks":[null]}`, `{"checks":[[]]}`, `{"checks":"a"}`, `{"checks":[` + oneCheck + `]}x`, `{"checks":[` + oneCheck + `,]}`,
	`{"checks":[` + oneCheck, `{"checks":[`, `{"checks":`, `{}`, `[]`, `null`, ``, strings.Repeat(`{"checks":[`, 10_000),
}

// FuzzChecks checks that the fast way reads a body like the strict one.
func FuzzChecks(f *testing.F) {
	for _, seed := range checkSeeds {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if fast, ok := readChecksFast(string(body), nil); ok {
			strict, err := readChecksStrictly(body, nil)
			if err != nil || !reflect.DeepEqual(fast, strict) {
				t.Fatalf("read as %+v, not as %+v, %v", fast, strict, err)
			}
		}
	})
}
