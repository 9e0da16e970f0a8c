package file_test

import (
	"strings"
	"testing"
)

func TestNoBreakSpaceIsBlamedInsteadOfTheErrorsThatItCauses(t *testing.T) {
	const (
		blame  = ": the line has a no-break space or the like (U+00A0); write ordinary spaces throughout the file"
		bucket = "version: 1\nbuckets:\n  a: {limit: 1, window: 1m}\n"
		typo   = `the policy has an unknown field "rutes"; did you mean routes?`
	)
	for _, tt := range []struct{ what, source, want string }{
		{"indentation", bucket + "~~b: {limit: 1, window: 1m}\n", "p.yaml:4" + blame},
		{"an error further down", "version:~1\n\n# Limits.\nbuckets: {}\n", "p.yaml:1" + blame},
		{"an error further up", bucket + "response:\n  headers:~always\n", "p.yaml:5" + blame},
		{"before a comment", bucket + "routes:\n  GET /a: [a]~# all\n", "p.yaml:5" + blame},
		{"CR line ends", "version: 1\rresponse:\r  headers:~always\r", "p.yaml:3" + blame},
		{"another error remains", bucket + "~~b: {limit: 1, window: 1m}\nrutes: {}\n", "p.yaml:4" + blame + "\np.yaml:5: " + typo},
		{"in a comment", bucket + "rutes: {} # 1~000\n", "p.yaml:4: " + typo},
		{"in a text", "x-note: 1~000\n" + bucket + "rutes: {}\n", "p.yaml:5: " + typo},
	} {
		got := strings.Join(refused(t, strings.ReplaceAll(tt.source, "~", "\u00a0")), "\n")
		if got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.what, got, tt.want)
		}
	}
}
