package fastjson

import (
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// readBody reads a body like the endpoint that its fields belong to.
func readBody(body string) (any, error) {
	switch {
	case strings.Contains(body, `"checks"`):
		return ReadChecks([]byte(body), nil)
	case strings.Contains(body, `"subject"`):
		return ReadOperation([]byte(body))
	}
	var r Requests
	if err := r.Read([]byte(body)); err != nil {
		return nil, err
	}
	return r.List[0].Request, r.List[0].Err
}

// wantSame checks that two bodies mean the same. The byte order mark also selects the strict reader.
func wantSame(t *testing.T, body, plain string) {
	t.Helper()
	want, err := readBody(plain)
	if err != nil {
		t.Fatal(err)
	}
	for _, body := range []string{body, "\ufeff" + body} {
		if got, err := readBody(body); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%#q: %v\n got %+v\nwant %+v", body, err, got, want)
		}
	}
}

func TestIntegerIDsEqualTheirStrings(t *testing.T) {
	for _, body := range []string{
		`{"caller":{"account":#,"application": # },"params":{"a/b":#,"route":#}}`,
		`[{"caller":{"account":#}}]`,
		`{"subject":{"account":#,"ticket":#,"channel":#,"guild":#,"message":#,"reporter":#,"phone":#,"code":#}}`,
		`{"checks":[{"key":#,"group":#,"limit":1}]}`,
	} {
		for number, text := range map[string]string{
			"0": "0", "-1001": "-1001", "42.0": "42", "4.2e1": "42", "9007199254740991.0": "9007199254740991",
			"9007199254740993": "9007199254740993", "123456789012345678901234567890": "123456789012345678901234567890",
		} {
			wantSame(t, strings.ReplaceAll(body, "#", number), strings.ReplaceAll(body, "#", `"`+text+`"`))
		}
	}
}

func TestWholeNumbersEqualIntegers(t *testing.T) {
	for _, body := range []string{
		`{"cost":#,"costs":{"a":#},"limits":{"a":#},"test":{"global_limit":#}}`,
		`{"subject":{"interval":#}}`,
		`{"checks":[{"limit":#,"cost":#}]}`,
	} {
		for number, integer := range map[string]string{
			"2.0": "2", "1e+06": "1000000", "2.50E1": "25", "200e-2": "2", "-0.0": "0", "0e99999999999": "0", "-2.0": "-2",
			"9223372036854775807.0": "9223372036854775807",
		} {
			wantSame(t, strings.ReplaceAll(body, "#", number), strings.ReplaceAll(body, "#", integer))
		}
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	for body, want := range map[string]string{
		`{"cost":2.5}`:                        "cost: an integer is wanted, not 2.5",
		`{"cost":2.00000000000000000001}`:     "cost: an integer is wanted, not 2.00000000000000000001",
		`{"cost":1e999999999}`:                "cost: an integer is wanted, not 1e999999999",
		`{"cost":"2"}`:                        "cost: an integer is wanted, not a string",
		`{"limits":{"a":1e-999}}`:             "limits.a: an integer is wanted, not 1e-999",
		`{"route":1}`:                         "route: a string is wanted, not a number",
		`{"caller":{"ip":1}}`:                 "caller.ip: a string is wanted, not a number",
		`{"checks":[{"window":60}]}`:          "checks[0].window: a string is wanted, not a number",
		`{"checks":[{"key":1.5}]}`:            "checks[0].key: this number has a fraction or may have lost digits; send the ID as a string",
		`{"params":{"a":9007199254740992.0}}`: "params.a: this number has a fraction or may have lost digits; send the ID as a string",
		"\xff\xfe{\x00}\x00":                  ": the body is UTF-16; send UTF-8",
		"\xfe\xff\x00{\x00}":                  ": the body is UTF-16; send UTF-8",
	} {
		if _, err := readBody(body); fmt.Sprint(err) != want {
			t.Errorf("%#q:\n got %v\nwant %s", body, err, want)
		}
	}
}

func TestIntegerIDsAllocateNothing(t *testing.T) {
	body := []byte(`{"method":"GET","path":"/a","can_wait":true,"params":{"a":7,"b":"x"},"caller":{"account":-1001}}`)
	var r Requests
	if n := testing.AllocsPerRun(10, func() { _ = r.Read(body) }); n != 0 || r.List[0].Caller.Account != "-1001" {
		t.Errorf("%v allocations for %+v", n, r.List)
	}
}

func TestNumbersAreReadExactly(t *testing.T) {
	numbers := rapid.StringMatching(`-?(0|[1-9][0-9]{0,19}0{0,3})(\.[0-9]{0,3}0{1,3})?([eE][-+]?[012]?[0-9])?`)
	rapid.Check(t, func(t *rapid.T) {
		text := numbers.Draw(t, "number")
		want, _ := new(big.Rat).SetString(text)
		var got int64
		ok := Decode([]byte(text), &got) == nil
		if ok != (want.IsInt() && want.Num().IsInt64()) || ok && got != want.Num().Int64() {
			t.Fatalf("got %d, %t; want %v", got, ok, want)
		}
	})
}
