package features

import (
	_ "embed" // of the list
	"fmt"
	"slices"
	"strings"
)

//go:embed releases.txt
var list string

// Commits are those of all releases, the oldest first. allNumbers has the names by which operators know them.
var allNumbers, Commits = readList()

// Releases are the Commits that can take a node's place in a running cluster. The first release has another protocol.
var Releases, numbers = Commits[1:], allNumbers[1:]

func readList() (numbers, commits []string) {
	for line := range strings.Lines(list) {
		if words := strings.Fields(line); len(words) == 2 && words[0] != "#" {
			numbers = append(numbers, words[0])
			commits = append(commits, words[1])
		}
	}
	return numbers, commits
}

// PolicyField is a field or value of a policy that earlier releases refuse. Package file has their table. Every
// release accepts the zero value.
type PolicyField struct {
	Name    string
	Since   string // the number of its first release, which may be the next one
	IsValue bool   // Name describes a value in words
}

func (f PolicyField) describe() string {
	if f.IsValue {
		return f.Name
	}
	return "the field `" + f.Name + "`"
}

// NewestFieldOf returns the place in which a *policy.Policy keeps the newest field of its file. Package policy sets it,
// which keeps the field out of its public API.
var NewestFieldOf func(policy any) *PolicyField

// NewestDomainFieldOf is like [NewestFieldOf] for the files of its domains, which can be replaced separately.
var NewestDomainFieldOf func(policy any) *PolicyField

// OrNewer returns the other field if that needs a later release, and otherwise f.
func (f PolicyField) OrNewer(other PolicyField) PolicyField {
	if other.firstRelease() > f.firstRelease() {
		return other
	}
	return f
}

// firstRelease returns the index of the field's first release, or the number of Releases if none has it.
func (f PolicyField) firstRelease() int {
	if f.Since == "" {
		return 0
	}
	return firstRelease(f.Since)
}

// Use says that a cluster has state that needs a feature.
type Use struct {
	Feature Set    // one bit
	Detail  string // follows the feature's Rollback text
}

// GoBack returns the oldest release to which a cluster can go back without loss, or "", and says why it cannot go
// further. Of several reasons for the same release it gives the first. zoned says whether a member has an availability zone.
func GoBack(uses []Use, zoned bool, newest PolicyField) (release, text string) {
	oldest, loss := 0, ""
	for _, use := range uses {
		f := use.Feature.Newest()
		if first := firstRelease(f.Since); first > oldest && f.Rollback != "" {
			oldest, loss = first, "would "+f.Rollback+use.Detail
		}
	}
	if first := newest.firstRelease(); first > oldest {
		oldest, loss = first, "does not know "+newest.describe()+" in the policy"
	}
	switch oldest {
	case len(Releases):
		return "", fmt.Sprintf("Cannot go back to any release: %s %s", numbers[oldest-1], loss)
	case 0:
		text = fmt.Sprintf("Can go back to release %s, with the flags and policy fields that it knows", numbers[0])
	default:
		text = fmt.Sprintf("Can go back to release %s, but %s %s", numbers[oldest], numbers[oldest-1], loss)
	}
	if zoned && oldest < firstRelease("0.4") {
		text += ". Remove --availability-zone first"
	}
	return Releases[oldest], text
}

// RefusesTokenNames reports whether one of the Releases refuses a tokens file with names or the role support.
func RefusesTokenNames(release string) bool {
	return slices.Contains(Releases[:firstRelease("0.5")], release)
}

// firstRelease returns the index in Releases of a number such as 0.4, or their count if that is no release yet.
func firstRelease(number string) int {
	if i := slices.Index(numbers, number); i >= 0 {
		return i
	}
	return len(Releases)
}
