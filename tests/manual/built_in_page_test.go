package manual

import (
	"testing"

	"weir/tests/kit/nodetest"
)

func TestExamplesOfTheBuiltInPolicyWork(t *testing.T) {
	t.Parallel()
	_, blocks := nodetest.ReadPage(t, docs+"built-in.md")
	if n := runExamples(t, one(t), blocks); n == 0 {
		t.Error("no example was found")
	}
}
