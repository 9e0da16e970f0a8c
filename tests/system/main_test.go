package system

import (
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

func TestMain(m *testing.M) { systemtest.Main(m) }

type (
	fleet         = systemtest.Fleet
	refundingSite = systemtest.RefundingSite
)

const (
	docs         = systemtest.Docs
	envoysKey    = systemtest.EnvoysKey
	fleetLimit   = systemtest.FleetLimit
	probedPolicy = systemtest.ProbedPolicy
	someNode     = systemtest.SomeNode
)

var (
	absolute         = systemtest.Absolute
	awaitServer      = systemtest.AwaitServer
	beside           = systemtest.Beside
	eventually       = systemtest.Eventually
	findPython       = systemtest.FindPython
	needs            = systemtest.Needs
	needsJavaScript  = systemtest.NeedsJavaScript
	needsNetworks    = systemtest.NeedsNetworks
	needsRoot        = systemtest.NeedsRoot
	newFleet         = systemtest.NewFleet
	newRefundingSite = systemtest.NewRefundingSite
	outputIn         = systemtest.OutputIn
	prints           = systemtest.Prints
	probeBehindProxy = systemtest.ProbeBehindProxy
	probeHolds       = systemtest.ProbeHolds
	protectedFleet   = systemtest.ProtectedFleet
	putFile          = nodetest.PutFile
	request          = systemtest.Request
	same             = systemtest.Same
	serveHandler     = systemtest.ServeHandler
	shell            = systemtest.Shell
	sizeOf           = systemtest.SizeOf
	splitLines       = systemtest.SplitLines
	startProbedNode  = systemtest.StartProbedNode
	tempFile         = systemtest.TempFile
	tokensOfTests    = systemtest.TokensOfTests
	yearlyPolicy     = systemtest.YearlyPolicy
)
