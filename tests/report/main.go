// Report reads the events of go test -json for scripts/test. It prints the progress and the output of failed tests, or
// with -summary what has passed, failed and was skipped. With -strict, a summary with a skipped test exits with 1.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/tests/kit/effort"
)

func main() {
	summary := flag.Bool("summary", false, "print a summary instead of the progress")
	verbose := flag.Bool("v", false, "print the output of all tests")
	strict := flag.Bool("strict", false, "fail if a test was skipped, except a repetition that $WEIR_TEST_EFFORT leaves out")
	flag.Parse()

	r := newReport(os.Stdout)
	r.verbose = *verbose
	if *summary {
		r.progress = io.Discard
	}
	if err := r.read(os.Stdin); err != nil {
		log.Fatal(err)
	}
	if !*summary {
		return
	}
	if !r.summarize(os.Stdout, *strict) {
		os.Exit(1)
	}
}

// test names a test, or a whole package if Test is empty.
type test struct{ Package, Test string }

// event is a line of go test -json.
type event struct {
	test
	Time       time.Time
	Action     string
	Output     string
	OutputType string // OutputType begins with "error" for the lines of Error and Fatal, but not for those of Log.

	ImportPath  string // of a build's output
	FailedBuild string // the import path that has failed a package
}

// quietFor is the time after which a passed test is worth a line of progress.
const quietFor = 15 * time.Second

// report collects the results of tests.
type report struct {
	progress io.Writer
	verbose  bool
	lastLine time.Time

	output   map[test][]string // of those that have not ended
	errors   map[test]string   // errors has the part of the output that Error and Fatal have written.
	builds   map[string]string // the compiler's output by import path
	passed   int               // without subtests
	packages int               // that have passed
	failed   []failure
	skipped  map[string][]string // names by reason
}

func newReport(progress io.Writer) *report {
	return &report{
		progress: progress,
		output:   map[test][]string{},
		errors:   map[test]string{},
		builds:   map[string]string{},
		skipped:  map[string][]string{},
	}
}

func (r *report) read(events io.Reader) error {
	decoder := json.NewDecoder(events)
	for decoder.More() {
		var e event
		if err := decoder.Decode(&e); err != nil {
			return fmt.Errorf("reading the events of go test: %w", err)
		}
		r.add(e)
	}
	return nil
}

func (r *report) add(e event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.progress, e.Output)
		r.builds[e.ImportPath] += e.Output
	case "output":
		if r.verbose {
			fmt.Fprint(r.progress, e.Output)
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			r.output[e.test] = append(r.output[e.test], e.Output)
		}
		if strings.HasPrefix(e.OutputType, "error") {
			r.errors[e.test] += e.Output
		}
	case "pass":
		r.pass(e)
	case "fail":
		r.fail(e)
	case "skip":
		reason := lastMessage(r.take(e.test))
		if e.Test != "" { // else the package has no tests
			r.skipped[reason] = append(r.skipped[reason], e.Test)
		}
	}
}

func (r *report) pass(e event) {
	output := r.take(e.test)
	if e.Test == "" {
		r.packages++
		r.lastLine = e.Time
		r.show(output[strings.LastIndex(output, "\nok ")+1:]) // the line with its time
		return
	}
	if crash.MatchString(output) { // go test gives the news of a timeout to the test that has ended last
		r.output[e.test] = []string{output}
	}
	if !strings.Contains(e.Test, "/") {
		r.passed++
	}
	if e.Time.Sub(r.lastLine) >= quietFor {
		r.lastLine = e.Time
		r.show(fmt.Sprintf("... \t%s\t%s\n", e.Package, e.Test))
	}
}

func (r *report) fail(e event) {
	output := r.take(e.test)
	if e.Test == "" { // after a crash or a timeout, the cause is in the output of a test that never ended
		for other := range r.output {
			if other.Package == e.Package {
				output = r.take(other) + output
			}
		}
	}
	r.show(output)
	f := failure{e.test, firstMessage(r.builds[e.FailedBuild] + r.errors[e.test] + output)}
	if f.message != "" || !slices.ContainsFunc(r.failed, f.contains) {
		r.failed = append(r.failed, f)
	}
}

// take returns the output of a test, and forgets it.
func (r *report) take(t test) string {
	defer delete(r.output, t)
	return strings.Join(r.output[t], "")
}

// show prints a text, unless all output is printed anyway.
func (r *report) show(text string) {
	if !r.verbose {
		fmt.Fprint(r.progress, text)
	}
}

var message = regexp.MustCompile(`(?m)^ +\S+\.go:\d+: (.+)`)

// lastMessage returns the first line of what a test has logged last.
func lastMessage(output string) string {
	all := message.FindAllStringSubmatch(output, -1)
	if all == nil {
		return "gives no reason"
	}
	return all[len(all)-1][1]
}

// summarize prints the results, and reports whether they are a success.
func (r *report) summarize(w io.Writer, strict bool) bool {
	fmt.Fprintf(w, "Go: %d tests and %d packages passed\n", r.passed, r.packages)
	for _, reason := range slices.Sorted(maps.Keys(r.skipped)) {
		names := r.skipped[reason]
		fmt.Fprintf(w, "  skipped %s: %s\n", abridge(names), reason)
	}
	for _, f := range r.failed {
		fmt.Fprintln(w, "  FAILED", strings.TrimSpace(f.Package+" "+f.Test))
		fmt.Fprintf(w, "%s    to run it alone: %s\n", f.message, f.command())
	}
	if strict && r.skippedMoreThanRepetitions() {
		fmt.Fprintln(w, "  FAILED: this run may skip no test but a repetition")
		return false
	}
	return len(r.failed) == 0
}

func (r *report) skippedMoreThanRepetitions() bool {
	for reason := range r.skipped {
		if reason != effort.SkippedRepetition {
			return true
		}
	}
	return false
}

func abridge(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return fmt.Sprintf("%s and %d more", slices.Min(names), len(names)-1)
}
