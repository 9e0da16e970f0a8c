package clients

import (
	"testing"

	"weir/tests/kit/effort"
)

// testdata/servlet/Repetitions.java runs the scenarios. A list has the second of each try, for slots that last 16 seconds.
func TestServletFilterRepeatsReleases(t *testing.T) {
	effort.Gate(t)
	needs(t, "java", "javac", "mvn")
	t.Parallel()
	scenarios := []scenario{
		{"an answer is final", "well", "[0]"},
		{"a rejection is final", "broken rejecting", "[0, 1]"},
		{"each failure is repeated", "dead degraded broken well", "[0, 1, 3, 7]"},
		{"repetitions end with the slots", "degraded", "[0, 1, 3, 7, 11, 15]"},
		{"their number is bounded", "many", "1000 repeated, room for 1000"},
		{"they end with the filter", "stopped", "2 tries"},
		{"they keep no JVM alive", "exit", "exits"},
	}
	runScenarios(t, "Repetitions", scenarios)
}
