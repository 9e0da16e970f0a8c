package clients

import (
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

func TestMain(m *testing.M) { systemtest.Main(m) }

// Short names for the helpers of the kit.

type (
	fleet         = systemtest.Fleet
	refundingSite = systemtest.RefundingSite
)

const (
	docs         = systemtest.Docs
	probedPolicy = systemtest.ProbedPolicy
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
	newFleet         = systemtest.NewFleet
	newRefundingSite = systemtest.NewRefundingSite
	outputIn         = systemtest.OutputIn
	probeBehindProxy = systemtest.ProbeBehindProxy
	probeHolds       = systemtest.ProbeHolds
	putFile          = nodetest.PutFile
	request          = systemtest.Request
	same             = systemtest.Same
	shell            = systemtest.Shell
	splitLines       = systemtest.SplitLines
	startProbedNode  = systemtest.StartProbedNode
	tempFile         = systemtest.TempFile
	tokensOfTests    = systemtest.TokensOfTests
	yearlyPolicy     = systemtest.YearlyPolicy
)
