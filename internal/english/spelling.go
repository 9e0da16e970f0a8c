package english

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// This file finds the name that a user has probably meant by a misspelt one.

// Closest returns the known name that was probably meant, or "" if none resembles the name.
func Closest(name string, known []string) (found string) {
	found, _ = nearestBelow(name, known, min(3, len(name)/3)+1)
	return found
}

// DidYouMean returns a suggestion to append to a message about an unknown name, or "" if no known name resembles it.
func DidYouMean(name string, known []string) string {
	meant := Closest(name, known)
	if i := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, name) }); i >= 0 {
		meant = known[i]
	}
	if qualified := inNamespaces(name, known); qualified != nil {
		return "; did you mean " + List(qualified, "or") + "?"
	}
	if meant == "" {
		return ""
	}
	return fmt.Sprintf("; did you mean %q?", meant)
}

// inNamespaces returns the first few known names that consist of a namespace and the given name, such as shop/user for user. They
// are quoted.
func inNamespaces(name string, known []string) (quoted []string) {
	const few = 3
	for _, k := range slices.Compact(slices.Sorted(slices.Values(known))) {
		if _, local, isQualified := strings.Cut(k, "/"); isQualified && local == name {
			quoted = append(quoted, strconv.Quote(k))
		}
	}
	if len(quoted) > few {
		return append(quoted[:few], "that of another namespace")
	}
	return quoted
}

// Nearest returns the known name with the least edit distance to the name, and that distance in bytes.
func Nearest(name string, known []string) (found string, differences int) {
	return nearestBelow(name, known, math.MaxInt)
}

func nearestBelow(name string, known []string, best int) (found string, _ int) {
	for _, k := range known {
		if d := distance(name, k, best); d < best {
			best, found = d, k
		}
	}
	return found, best
}

// distance returns how many bytes must be inserted, removed or replaced to turn a into b. It may
// return bound for any larger number.
func distance(a, b string, bound int) int {
	if max(len(a)-len(b), len(b)-len(a)) >= bound {
		return bound
	}
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			d := diagonal
			if a[i] != b[j] {
				d = 1 + min(diagonal, row[j], row[j+1])
			}
			diagonal, row[j+1] = row[j+1], d
		}
		if slices.Min(row) >= bound {
			return bound
		}
	}
	return row[len(b)]
}
