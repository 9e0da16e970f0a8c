package process

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// The processes of one machine share its clock: a time namespace leaves the wall clock alone, and Go does not ask the C
// library, where libfaketime would step in. So the compiler reads one line of weir differently. No file of the source changes.
const (
	aheadVariable = "BENCH_CLOCK_AHEAD"

	clockFile  = "node/open.go"
	usualClock = "c.Now = time.Now\n"
	movedClock = "c.Now = clockAhead()\n"
	clockAhead = `package node

import (
	"os"
	"time"
)

func clockAhead() func() time.Time {
	ahead, err := time.ParseDuration(os.Getenv("` + aheadVariable + `"))
	if err != nil {
		panic(err)
	}
	return func() time.Time { return time.Now().Add(ahead) }
}
`
)

// BuildWithClock builds a binary for [StartNodeAhead] from the source of weir, and returns its name in the directory.
func BuildWithClock(ctx context.Context, source, directory string) (string, error) {
	overlay, err := writeClockOverlay(source, directory)
	if err != nil {
		return "", err
	}
	binary := filepath.Join(directory, "weir-with-clock")
	build := exec.CommandContext(ctx, "go", "build", "-C", source, "-buildvcs=false", "-overlay", overlay, "-o", binary, "./cmd/node")
	if output, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building %s: %w: %s", source, err, output)
	}
	return binary, nil
}

// writeClockOverlay returns the name of a file for go build -overlay.
func writeClockOverlay(source, directory string) (string, error) {
	original, err := filepath.Abs(filepath.Join(source, clockFile))
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(original)
	if err != nil {
		return "", err
	}
	if strings.Count(string(text), usualClock) != 1 {
		return "", fmt.Errorf("%s must have the line %q once; adapt bench/compare/internal/process/clock.go", original, usualClock)
	}
	changed := filepath.Join(directory, "open.go")
	added := filepath.Join(directory, "clock_ahead.go")
	name := filepath.Join(directory, "overlay.json")
	replace := map[string]string{original: changed, filepath.Join(filepath.Dir(original), "clock_ahead.go"): added}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	return name, errors.Join(
		err,
		os.WriteFile(changed, []byte(strings.Replace(string(text), usualClock, movedClock, 1)), 0o600),
		os.WriteFile(added, []byte(clockAhead), 0o600),
		os.WriteFile(name, overlay, 0o600),
	)
}

// StartNodeAhead is [StartNode] for a node whose clock is so far ahead. Any binary but that of [BuildWithClock] ignores that.
func StartNodeAhead(ahead time.Duration, binary, name string, at Addresses, args ...string) (*Process, error) {
	command := []string{aheadVariable + "=" + ahead.String(), binary}
	return Start(name, nodeIsReady, "env", append(command, serve(name, at, args)...)...)
}
