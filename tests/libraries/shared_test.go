package libraries

import "weir/tests/kit/systemtest"

// This file gives short names to the helpers that the tests of real processes share.

type (
	fleet   = systemtest.Fleet
	traffic = systemtest.Traffic
)

const docs = systemtest.Docs

var (
	eventually       = systemtest.Eventually
	most             = systemtest.Most
	needs            = systemtest.Needs
	newFleet         = systemtest.NewFleet
	newRefundingSite = systemtest.NewRefundingSite
	newTraffic       = systemtest.NewTraffic
	probeBehindProxy = systemtest.ProbeBehindProxy
	probeHolds       = systemtest.ProbeHolds
	protectedFleet   = systemtest.ProtectedFleet
	same             = systemtest.Same
	searchAs         = systemtest.SearchAs
	serveHandler     = systemtest.ServeHandler
	startProbedNode  = systemtest.StartProbedNode
	tempFile         = systemtest.TempFile
)
