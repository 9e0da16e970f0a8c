package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"weir/tests/kit/effort"
)

// failure is a test or a package that has failed.
type failure struct {
	test
	message string // indented lines; empty if only its parts have failed
}

// contains reports whether the other failure is that of a test or subtest in f.
func (f failure) contains(other failure) bool {
	if other.Package != f.Package {
		return false
	}
	return f.Test == "" || strings.HasPrefix(other.Test, f.Test+"/")
}

// command returns a line that runs only the failed test. It works for all modules of the checkout.
func (f failure) command() string {
	pattern := "."
	if f.Test != "" {
		pattern = "^" + strings.ReplaceAll(regexp.QuoteMeta(f.Test), "/", "$/^") + "$"
	}
	pattern = strings.ReplaceAll(pattern, "'", `'\''`)
	const checkInvariants = "-ldflags=-X=weir/internal/invariants.checks=on"
	line := fmt.Sprintf("go -C %s test %s -count=1 -run '%s'", strings.TrimPrefix(f.Package, "weir/"), checkInvariants, pattern)
	if level := os.Getenv(effort.Variable); level != "" {
		return effort.Variable + "=" + level + " " + line
	}
	return line
}

var (
	crash   = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)
	framing = regexp.MustCompile(`(?m)^( *--- |FAIL|PASS|exit status |# ).*`)
	opening = regexp.MustCompile(`\S.*(\n {8}.*){0,3}`) // go test indents the further lines of a message
)

// firstMessage returns the cause of a crash, or else the first lines of the first message in the output of a test.
func firstMessage(output string) (indented string) {
	text := crash.FindString(output)
	if text == "" {
		text = opening.FindString(framing.ReplaceAllString(output, ""))
	}
	for line := range strings.Lines(text) {
		indented += fmt.Sprintf("    %.300s\n", strings.TrimSpace(line))
	}
	return indented
}
