package upgrade

import (
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

func TestMain(m *testing.M) { systemtest.MainWithQuickTests(m) }

// Short names for the helpers of the kit.

type fleet = systemtest.Fleet

const someNode = systemtest.SomeNode

var (
	absolute   = systemtest.Absolute
	eventually = systemtest.Eventually
	faultsAt   = nodetest.FaultsAt
	findPython = systemtest.FindPython
	newFleet   = systemtest.NewFleet
	outputIn   = systemtest.OutputIn
	postBody   = nodetest.PostBody
	postFields = nodetest.PostFields
	putFile    = nodetest.PutFile
	splitLines = systemtest.SplitLines
	tempFile   = systemtest.TempFile
)

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	nodetest.Same(t, what, got, want)
}
