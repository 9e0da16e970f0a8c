package api

import (
	"flag"
	"testing"

	"weir/tests/kit/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

var rewrite = flag.Bool("rewrite", false, "write the nodes' answers into the transcripts; review the diff")

// Short names for the helpers of the kit.

const docs = "../../docs/"

var (
	callAs  = nodetest.CallAs
	exact   = nodetest.Exact
	one     = nodetest.One
	oneBy   = nodetest.OneBy
	putFile = nodetest.PutFile
	three   = nodetest.Three
)

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	nodetest.Same(t, what, got, want)
}
