package system

import "weir/tests/kit/systemtest"

// This file gives short names to the helpers that tests/system and tests/libraries share.

type (
	fleet         = systemtest.Fleet
	refundingSite = systemtest.RefundingSite
)

const (
	docs         = systemtest.Docs
	envoysKey    = systemtest.EnvoysKey
	fleetLimit   = systemtest.FleetLimit
	fleetRules   = systemtest.FleetRules
	probedPolicy = systemtest.ProbedPolicy
	someNode     = systemtest.SomeNode
)

var (
	awaitServer      = systemtest.AwaitServer
	beside           = systemtest.Beside
	eventually       = systemtest.Eventually
	needs            = systemtest.Needs
	newFleet         = systemtest.NewFleet
	newRefundingSite = systemtest.NewRefundingSite
	probeBehindProxy = systemtest.ProbeBehindProxy
	probeHolds       = systemtest.ProbeHolds
	protectedFleet   = systemtest.ProtectedFleet
	same             = systemtest.Same
	serveHandler     = systemtest.ServeHandler
	startProbedNode  = systemtest.StartProbedNode
	tempFile         = systemtest.TempFile
)
