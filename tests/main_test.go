package tests

import (
	"testing"

	"weir/tests/kit/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

var (
	callAs      = nodetest.CallAs
	exact       = nodetest.Exact
	faultsAt    = nodetest.FaultsAt
	one         = nodetest.One
	oneBy       = nodetest.OneBy
	oneForEnvoy = nodetest.OneForEnvoy
	postBody    = nodetest.PostBody
	postFields  = nodetest.PostFields
	putFile     = nodetest.PutFile
	three       = nodetest.Three
)

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	nodetest.Same(t, what, got, want)
}
