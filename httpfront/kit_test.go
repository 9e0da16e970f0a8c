package httpfront

import (
	"testing"

	"weir/tests/kit/fronttest"
)

// Short names for the helpers of the kit.

type (
	node  = fronttest.Node
	setup = fronttest.Setup
	world = fronttest.World
)

const (
	adminToken   = fronttest.AdminToken
	caller       = fronttest.Caller
	decideToken  = fronttest.DecideToken
	english      = fronttest.English
	hop          = fronttest.Hop
	metricsToken = fronttest.MetricsToken
	oneBucket    = fronttest.OneBucket
	question     = fronttest.Question
	someTokens   = fronttest.SomeTokens
)

var (
	backedUp       = fronttest.Replicated
	callerAndEmail = fronttest.CallerAndEmail
	document       = fronttest.Document
	member         = fronttest.Member
	newFront       = fronttest.NewFront
	parsed         = fronttest.Parsed
	peek           = fronttest.Peek
	plainOf        = fronttest.PlainOf
	smallRoom      = fronttest.SmallRoom
	start          = fronttest.Start
	virtually      = fronttest.Virtually
)

func same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	fronttest.Same(t, what, got, want)
}
