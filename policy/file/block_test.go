package file_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/policy/file"
)

func TestBlockForAndExempt(t *testing.T) {
	for fields, want := range map[string]string{
		"block_for: 15m":                             "[15m0s] []",
		"block_for: [2m, 1 hour, 1d]":                "[2m0s 1h0m0s 24h0m0s] []",
		`block_for: "2m, 1h"`:                        "[2m0s 1h0m0s] []",
		"block_for: 1m, key: ip64, scope: shared":    "[1m0s] []",
		"block_for: 1m, key: [params.org, caller]":   "[1m0s] []",
		"exempt: [198.51.100.0/24, '2001:db8::1']":   "[] [198.51.100.0/24 2001:db8::1/128]",
		"block_for: 1m, key: params.org":             "so one caller can shut others out; add caller to the key, or write scope: shared",
		"block_for: 1m, key: ip64":                   "so one caller can shut others out",
		"block_for: 60":                              "is 60; write a duration from 1ms to 366d",
		"block_for: []":                              "has 0 durations; write 1 to 8",
		"block_for: [1s,1s,1s,1s,1s,1s,1s,1s,1s]":    "has 9 durations; write 1 to 8",
		"block_for: [[1s]]":                          "write a duration from 1ms to 366d",
		"exempt: [198.51.100.7/24]":                  "write a network such as 10.0.0.0/8",
		"exempt: [0.0.0.0/0]":                        "which lifts the bucket for all such addresses",
		`refusal: {body: "{params.no such} {used}"}`: `a placeholder with the unknown value "no such"`,
	} {
		p, warnings, err := file.Parse("p.yaml", []byte("version: 1\nbuckets: {b: {limit: 1, window: 1s, "+fields+"}}\nroutes: {'GET /:org': [b]}"))
		got := fmt.Sprint(err, warnings)
		if err == nil && warnings == nil {
			got = fmt.Sprint(p.Buckets[0].BlockFor, p.Buckets[0].Exempt)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", fields, got, want)
		}
	}
}

func TestRuleRefusalThatCouldDoNothingIsRefused(t *testing.T) {
	for rule, want := range map[string]string{
		`kind: cooldown, refusal: {body: "{b.limit}"}`:        "names a bucket, but an operation counts in none",
		`kind: cooldown, refusal: {headers: {A: "{near}"}}`:   "names a bucket, but an operation counts in none",
		`kind: "cooldown_start:x", refusal: {body: "Sorry."}`: "belongs to rules that can refuse",
	} {
		source := "version: 1\nbuckets: {b: {limit: 1, period: day, notify: [80%]}}\nallowances: {a: {r: {key: ip, window: 1m, " + rule + "}}}"
		if _, _, err := file.Parse("p.yaml", []byte(source)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", rule, err, want)
		}
	}
}

func TestWarnsOfBlockThatNeverStarts(t *testing.T) {
	const never = `p.yaml:2: the block_for of bucket "b" blocks nobody, because a limit of 0 refuses without starting a block; ` +
		`write a limit of at least 1, unless overrides or requests bring one`
	for fields, want := range map[string]string{
		"limit: 0, window: 1m":                         never,
		"limit: 0, period: day":                        never,
		"limit: 0, hold: 1m":                           never,
		"limit: 0, rolling: 1h, flags: {A: 0}":         never,
		"limit: 0, fixed: 1h, flags: {A: unlimited}":   never,
		"limit: 0, window: 1m, flags: {A: 0, B: 5}":    "",
		"limit: 1, window: 1m, flags: {A: 0}":          "",
		"limit: 0, window: 1m, flags: {A: {limit: 5}}": "",
	} {
		if _, got := accepted(t, "version: 1\nbuckets: {b: {"+fields+", block_for: 1d}}"); got != want {
			t.Errorf("%s:\n got %s\nwant %s", fields, got, want)
		}
	}
}
