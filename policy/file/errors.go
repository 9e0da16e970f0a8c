package file

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/english"
)

// Problem is an error or a warning about one line of a policy file.
type Problem struct {
	File string
	Line int    // Line counts from 1. It is 0, and File is empty, if the problem concerns the whole policy.
	Text string // Text describes the error and its remedy.
}

// String returns the problem in the form of a compiler's message, which editors can follow.
func (p Problem) String() string {
	if p.File == "" && p.Line == 0 {
		return p.Text
	}
	return fmt.Sprintf("%s:%d: %s", printable(p.File), p.Line, p.Text)
}

// Errors lists the reasons to refuse a policy file, sorted by line.
type Errors []Problem

// maxShown is how many errors a message shows. One mistake can cause hundreds.
const maxShown = 20

// Error returns one line for each of the first errors.
func (e Errors) Error() string {
	var lines []string
	for _, p := range e[:min(len(e), maxShown)] {
		lines = append(lines, p.String())
	}
	if more := len(e) - maxShown; more > 0 {
		lines = append(lines, fmt.Sprintf("%s: and %d more; correct these first", e[0].File, more))
	}
	return strings.Join(lines, "\n")
}

// suggest returns a remedy for an unknown name, which proposes the most similar known name. If no name is similar, the remedy is
// the argument otherwise.
func suggest(name string, known []string, otherwise string) string {
	found := english.Closest(name, known)
	if i := slices.IndexFunc(known, func(k string) bool { return strings.HasPrefix(k, name+"::") }); i >= 0 {
		found = known[i] // The author has left out the bucket's placeholders.
	}
	if found == "" {
		return otherwise
	}
	return "did you mean " + found + "?"
}

// maxProblems is how many errors, and how many warnings, a reader keeps. Aliases can multiply one mistake by a million.
const maxProblems = 10_000

func (r *reader) addError(line int, format string, args ...any) {
	if !r.hasTooManyErrors() {
		r.errors = append(r.errors, r.problem(line, format, args))
	}
}

// hasTooManyErrors reports whether further errors are dropped, so that reading on is useless.
func (r *reader) hasTooManyErrors() bool { return len(r.errors) >= maxProblems }

func (r *reader) warn(line int, format string, args ...any) {
	if len(r.warnings) < maxProblems {
		r.warnings = append(r.warnings, r.problem(line, format, args))
	}
}

// maxQuoted is how many characters of a name or value a message shows.
const maxQuoted = 300

// problem formats a Problem. It shortens long names and values, which can be as long as the file.
func (r *reader) problem(line int, format string, args []any) Problem {
	for i, arg := range args {
		if text := fmt.Sprint(arg); len(text) > maxQuoted {
			args[i] = fmt.Sprintf("%.*s…", maxQuoted, text)
		}
	}
	return Problem{r.file, line, printable(fmt.Sprintf(format, args...))}
}

// printable escapes the characters that a terminal would obey or hide.
func printable(text string) string {
	var b strings.Builder
	for _, c := range text {
		if strconv.IsPrint(c) {
			b.WriteRune(c)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(c), "'"))
		}
	}
	return b.String()
}
