package libraries

import (
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

func TestMain(m *testing.M) { nodetest.Main(suite{m}) }

// closeChromium ends the browser, if a test has started it.
var closeChromium = func() {}

// suite closes the shared browser after the tests.
type suite struct{ m *testing.M }

func (s suite) Run() int {
	defer func() { closeChromium() }()
	return systemtest.Run(s.m)
}
