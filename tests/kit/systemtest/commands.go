package systemtest

import (
	"context"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// Shell runs a command in a folder, and returns its output.
func Shell(t *testing.T, folder, command string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute) // the first run downloads and compiles
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Dir = folder
	cmd.WaitDelay = 10 * time.Second
	var errors strings.Builder
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", command, err, out, errors.String())
	}
	return string(out)
}

// OutputIn runs a command in a directory. The test ends if the command fails.
func OutputIn(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// Prints reports whether the output matches the page, where … stands for any part of a line, or alone for whole lines.
func Prints(shown, printed string) bool {
	pattern := strings.NewReplacer("\n…\n", `\n(.+\n)+`, "…", ".*").Replace(regexp.QuoteMeta(strings.TrimSuffix(shown, "\n")))
	return regexp.MustCompile("^" + pattern + "\n?$").MatchString(printed)
}

// SplitLines returns the lines of an output, without their ends.
func SplitLines(s string) []string { return strings.Split(strings.TrimSuffix(s, "\n"), "\n") }

// Absolute returns the absolute form of a path.
func Absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}
