package gateways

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
	docs      = systemtest.Docs
	envoysKey = systemtest.EnvoysKey
)

var (
	awaitServer      = systemtest.AwaitServer
	beside           = systemtest.Beside
	eventually       = systemtest.Eventually
	findPython       = systemtest.FindPython
	needs            = systemtest.Needs
	newFleet         = systemtest.NewFleet
	prints           = systemtest.Prints
	probeBehindProxy = systemtest.ProbeBehindProxy
	probeHolds       = systemtest.ProbeHolds
	putFile          = nodetest.PutFile
	request          = systemtest.Request
	same             = systemtest.Same
	serveHandler     = systemtest.ServeHandler
	shell            = systemtest.Shell
	sizeOf           = systemtest.SizeOf
	splitLines       = systemtest.SplitLines
	tempFile         = systemtest.TempFile
	tokensOfTests    = systemtest.TokensOfTests
	yearlyPolicy     = systemtest.YearlyPolicy
)
