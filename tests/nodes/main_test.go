package nodes

import (
	"testing"

	"weir/tests/kit/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

// Short names for the helpers of the kit.

const docs = "../../docs/"

var (
	faultsAt    = nodetest.FaultsAt
	oneForEnvoy = nodetest.OneForEnvoy
	postFields  = nodetest.PostFields
	putFile     = nodetest.PutFile
	three       = nodetest.Three
)

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	nodetest.Same(t, what, got, want)
}
