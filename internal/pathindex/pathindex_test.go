package pathindex

import (
	"fmt"
	"testing"
)

func TestCandidatesAreThePatternsThatMayShareAPath(t *testing.T) {
	var x Index
	for i, path := range []string{"/", "/a", "/B/", "/:p", "/a/b", "/a/*", "/c/:p/d", "/*"} {
		x.Add(i, OfRoute(path))
	}
	for path, want := range map[string]string{
		"/":      "[0 7]",
		"/b":     "[2 3 7]",
		"/A/b":   "[4 5 7]",
		"/:p/c":  "[5 7]",
		"/c/*":   "[3 6 7]",
		"/c/x/d": "[6 7]",
		"/c/x/e": "[7]",
		"/*":     "[0 1 2 3 4 5 6 7]",
	} {
		if got := fmt.Sprint(x.Candidates(OfRoute(path))); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}
