package repo

import (
	"flag"
	"testing"

	"weir/tests/kit/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

var rewrite = flag.Bool("rewrite", false, "write the promised Go names into their list; review the diff")

// Short names for the helpers of the kit.

const docs = "../../docs/"

var putFile = nodetest.PutFile

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	nodetest.Same(t, what, got, want)
}
