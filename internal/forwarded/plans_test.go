package forwarded

import (
	"encoding/base64"
	"iter"
	"slices"
	"strings"
	"testing"
)

func joined(names iter.Seq[string]) string { return strings.Join(slices.Collect(names), "|") }

func TestElementsOfAnArrayAreNeverSplit(t *testing.T) {
	for array, want := range map[string]string{
		`["PRO"]`: "PRO", `[ "OLD", "PRO" ]`: "OLD|PRO", `[]`: "", `["", "\u0050RO"]`: "PRO",
		`["a,PRO,b","a PRO b"," PRO"]`: "a,PRO,b|a PRO b| PRO",
		`[7,null,["PRO"],"a,PRO,b"]`:   "a,PRO,b",
		"[\"B\xfcro,PRO,\",\"OLD\"]":   "B\ufffdro,PRO,|OLD",
	} {
		for _, header := range []string{array, base64.StdEncoding.EncodeToString([]byte(array))} {
			if flags, scopes := joined(Flags(header)), joined(Scopes(header)); flags != want || scopes != want {
				t.Errorf("%s: got the flags %q and the scopes %q, want %q", header, flags, scopes, want)
			}
		}
	}
}

func TestOtherHeadersAreLists(t *testing.T) {
	for header, want := range map[string][2]string{
		"":                 {"", ""},
		"OLD ,, PRO":       {"OLD|PRO", "OLD|PRO"},
		"Printer Admins":   {"Printer Admins", "Printer|Admins"},
		"WEST":             {"WEST", "WEST"}, // valid base64
		"W10":              {"W10", "W10"},   // [] in base64 without padding
		"[Ops] team, PRO":  {"[Ops] team|PRO", "[Ops]|team|PRO"},
		"WyJQUk8iXQ==,OLD": {"WyJQUk8iXQ==|OLD", "WyJQUk8iXQ==|OLD"},
	} {
		if got := [2]string{joined(Flags(header)), joined(Scopes(header))}; got != want {
			t.Errorf("%s: got %q, want %q", header, got, want)
		}
	}
}
