package invariants

import (
	"os"
	"testing"
)

// The linker ignores a flag for a variable that does not exist, so a rename would turn the checks off in silence.
func TestScriptOfTheTestsTurnsTheChecksOn(t *testing.T) {
	if os.Getenv("WEIR_TEST_BUILT") == "" {
		t.Skip("needs to be run by scripts/test")
	}
	if !Enabled {
		t.Error("the checks are off")
	}
}
