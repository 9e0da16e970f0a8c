package admin_test

import (
	"testing"

	"weir/tests/kit/fronttest"
	"weir/tests/kit/fronttest/frontmain"
)

func TestMain(m *testing.M) { frontmain.Run(m, "../../openapi.yaml") }

// Short names for the helpers of the kit.

type (
	node  = fronttest.Node
	setup = fronttest.Setup
	world = fronttest.World
)

const (
	caller      = fronttest.Caller
	decideToken = fronttest.DecideToken
	english     = fronttest.English
	hop         = fronttest.Hop
	oneBucket   = fronttest.OneBucket
	question    = fronttest.Question
	someTokens  = fronttest.SomeTokens
)

var (
	backedUp       = fronttest.Replicated
	callerAndEmail = fronttest.CallerAndEmail
	member         = fronttest.Member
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
