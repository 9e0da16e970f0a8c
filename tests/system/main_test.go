package system

import (
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

func TestMain(m *testing.M) { systemtest.Main(m) }

// Short names for the helpers of the kit.

type fleet = systemtest.Fleet

const (
	docs       = systemtest.Docs
	fleetLimit = systemtest.FleetLimit
	someNode   = systemtest.SomeNode
)

var (
	beside         = systemtest.Beside
	eventually     = systemtest.Eventually
	needs          = systemtest.Needs
	needsNetworks  = systemtest.NeedsNetworks
	needsRoot      = systemtest.NeedsRoot
	newFleet       = systemtest.NewFleet
	outputIn       = systemtest.OutputIn
	prints         = systemtest.Prints
	protectedFleet = systemtest.ProtectedFleet
	putFile        = nodetest.PutFile
	same           = systemtest.Same
	sizeOf         = systemtest.SizeOf
	splitLines     = systemtest.SplitLines
	tempFile       = systemtest.TempFile
)
