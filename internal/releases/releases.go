// Package releases lists the releases of weir.
package releases

import (
	_ "embed" // of the list
	"strings"
)

//go:embed releases.txt
var list string

// Numbers and Commits have the version number and the commit of each release, the oldest first.
var Numbers, Commits = readList()

func readList() (numbers, commits []string) {
	for line := range strings.Lines(list) {
		if words := strings.Fields(line); len(words) == 2 && words[0] != "#" {
			numbers = append(numbers, words[0])
			commits = append(commits, words[1])
		}
	}
	return numbers, commits
}
