package node

import (
	"flag"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	flag.Set("test.parallel", "8") // most tests wait most of the time
	goleak.VerifyTestMain(m)
}
