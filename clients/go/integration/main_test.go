package integration_test

import (
	"flag"
	"testing"

	"weir/tests/kit/fronttest/frontmain"
)

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", "1") // the command line can override it
	frontmain.Run(m, "../../../httpfront/openapi.yaml")
}

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}
