package clients

import (
	"os/exec"
	"slices"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// testdata/servlet/Repetitions.java runs the scenarios. A list has the second of each try, for slots that last 16 seconds.
func TestServletFilterRepeatsReleases(t *testing.T) {
	effort.Gate(t)
	needs(t, "java", "javac", "mvn")
	t.Parallel()
	scenarios := []struct{ name, steps, want string }{
		{"an answer is final", "well", "[0]"},
		{"a rejection is final", "broken rejecting", "[0, 1]"},
		{"each failure is repeated", "dead degraded broken well", "[0, 1, 3, 7]"},
		{"repetitions end with the slots", "degraded", "[0, 1, 3, 7, 11, 15]"},
		{"their number is bounded", "many", "1000 repeated, room for 1000"},
		{"they end with the filter", "stopped", "2 tries"},
		{"they keep no JVM alive", "exit", "exits"},
	}
	args := slices.Concat(quickJVM, failingNodes(t), []string{"-cp", compileServlet(t, "Repetitions.java"), "example.Repetitions"})
	for _, s := range scenarios {
		args = append(args, s.steps)
	}
	java := exec.CommandContext(t.Context(), "java", args...)
	java.Stderr = new(nodetest.Output)
	out, err := java.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, java.Stderr)
	}
	lines := splitLines(string(out))
	for i, s := range scenarios {
		same(t, s.name, lines[i], s.want)
	}
}
