package file

import (
	"fmt"
	"strings"
	"testing"
)

// The application has 100 buckets that share 10 plans and a refusal, and 200 routes that share a list of buckets.
func TestEveryFileOfAFullFolderMayBeALargeApplicationWithAnchors(t *testing.T) {
	var plans []string
	for i := range 10 {
		plans = append(plans, fmt.Sprintf("PLAN_%d: %d", i, 1000+i))
	}
	var text strings.Builder
	fmt.Fprintf(&text, `version: 1
x-plans: &plans {%s}
x-refusal: &refusal {body: {error: too_many_requests, message: Please slow down and try again in a moment}}
x-bucket: &bucket {limit: 60, window: 1m, key: [account], flags: *plans, refusal: *refusal}
x-usual: &usual [b0, b1, b2]
buckets:
`, strings.Join(plans, ", "))
	for i := range 100 {
		fmt.Fprintf(&text, "  b%d: {<<: *bucket, limit: %d}\n", i, i+1)
	}
	text.WriteString("routes:\n")
	for i := range 200 {
		fmt.Fprintf(&text, "  GET /things%d/:id: *usual\n", i)
	}
	source := []byte(text.String())
	if _, _, err := Parse("shop.yaml", source); err != nil {
		t.Fatal(err)
	}
	const copies = 31 + 100*(41+5) + 200*4 // These are the copies in x-bucket, in the buckets and in the routes.
	if got := copiesIn(source); got != copies {
		t.Errorf("its aliases copy %d values, want %d", got, copies)
	}
	if fit := maxFolderCopies / copies; fit < MaxFolderFiles {
		t.Errorf("only %d such files fit into a folder", fit)
	}
}

func TestCopiesOfAliasesAndMergeKeys(t *testing.T) {
	for source, want := range map[string]int{
		"a: [b, c] # & <<":                             0,
		"a: &a [b, c]\nd: [*a, *a]":                    6,
		"a: &a " + strings.Repeat("b", 32) + "\nc: *a": 3,
		"a: &a {b: 1, c: 2}\nd: {<<: *a}":              5 + 2,
		"a: &a {b: 1}\nd: {<<: [*a, *a], b: 2}":        6 + 2,
		"a: {<<: {<<: {b: 1, c: 2}, d: 3}}":            2 + 3,
		"a: &a {<<: {b: 1}}\nc: *a":                    1 + 5 + 1,
		"a: {!!merge x: {b: 1, c: 2}}":                 2,
		"a: &a [*a]":                                   0,
	} {
		if got := copiesIn([]byte(source)); got != want {
			t.Errorf("%q copies %d values, want %d", source, got, want)
		}
	}
}
