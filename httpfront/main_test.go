package httpfront_test

import (
	"testing"

	"weir/tests/kit/fronttest/frontmain"
)

func TestMain(m *testing.M) { frontmain.Run(m, "openapi.yaml") }
