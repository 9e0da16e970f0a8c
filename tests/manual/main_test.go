package manual

import (
	"flag"
	"testing"

	"weir/tests/kit/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

var rewrite = flag.Bool("rewrite", false, "write the nodes' metrics into the manual; review the diff")

// Short names for the helpers of the kit.

const docs = "../../docs/"

var (
	callAs      = nodetest.CallAs
	one         = nodetest.One
	oneBy       = nodetest.OneBy
	oneForEnvoy = nodetest.OneForEnvoy
)

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	nodetest.Same(t, what, got, want)
}
