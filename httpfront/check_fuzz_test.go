package httpfront

import (
	"bytes"
	"encoding/json"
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
	`{"checks":` + elements(1000, oneCheck) + `}`, `{"checks":` + elements(1001, oneCheck) + `}`,
	`{"checks":` + elements(100_000, `{}`) + `}`, `{"checks":` + elements(1000, `0`) + `}`, `{"checks":` + elements(1001, `{`) + `}`,
	`{"checks":[{"key":"\u0061","limit":5,"window":"1s"}]}`, `{"checks":[{"key":"\ud800","limit":5,"window":"1s"}]}`, "{\"checks\":[{\"key\":\"\xff\"}]}",
	`{"checks":[{"key":"a","limit":5.0,"window":"1s"}]}`, `{"checks":[{"key":"a","limit":1e1,"window":"1s"}]}`, `{"checks":[{"key":"a","limit":5,"window":"1s","cost":-1}]}`,
	`{"checks":[{"key":"a","key":"b"}]}`, `{"checks":[],"checks":[]}`, `{"checks":[{"allowed":true}]}`, `{"allowed":true}`, `{"mode":"allowed"}`,
	`{"checks":null}`, `{"checks":{}}`, `{"checks":[null]}`, `{"checks":[[]]}`, `{"checks":"a"}`, `{"checks":[` + oneCheck + `]}x`, `{"checks":[` + oneCheck + `,]}`,
	`{"checks":[` + oneCheck, `{"checks":[`, `{"checks":`, `{}`, `[]`, `null`, ``, strings.Repeat(`{"checks":[`, 10_000),
}

// FuzzCheck sends any body. The answer must have one element for each check, and an error must
// not look like a decision.
func FuzzCheck(f *testing.F) {
	for _, seed := range checkSeeds {
		f.Add([]byte(seed))
	}
	n := newFront(f, setup{Rules: noRules})
	n.Open()
	answerOf(n, f, n.Front.(*Front).check, []byte(checkSeeds[0])) // allocate everything that is reused
	f.Fuzz(func(t *testing.T, body []byte) {
		a := answerOf(n, t, n.Front.(*Front).check, body)
		body = bytes.TrimPrefix(body, []byte("\ufeff"))
		var asked, answered struct {
			Allowed *bool
			Checks  []json.RawMessage
		}
		switch a.Status {
		case 200:
			if json.Unmarshal(body, &asked) != nil || json.Unmarshal(a.Body, &answered) != nil || answered.Allowed == nil || len(asked.Checks) != len(answered.Checks) {
				t.Errorf("%.500s", a.Body)
			}
		case 400, 413:
			if !isProblem(a.Body, a.Status) {
				t.Errorf("HTTP %d: %.500s", a.Status, a.Body)
			}
		default:
			t.Errorf("HTTP %d: %.500s", a.Status, a.Body)
		}
	})
}
