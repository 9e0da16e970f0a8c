package file

// This file bounds what the aliases of a whole folder copy. The bound on a folder's bytes covers only what is written out.

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weir/internal/english"
	"weir/policy"
)

// maxFolderCopies is how many values the aliases and merge keys of a folder's files may copy together. Any two valid files fit.
const maxFolderCopies = 2 * maxValues

// tooManyCopies is the error of a file whose aliases do not fit into its folder.
type tooManyCopies struct {
	path       string
	own, total int // own counts the values that the file's aliases copy, and total those of the whole folder.
}

// Error names the bound and the remedy.
func (e tooManyCopies) Error() string {
	return fmt.Sprintf("%s: aliases and merge keys copy %s values in this file, and %s in its folder, which may have %s; "+
		"use fewer aliases or smaller anchors, or run a further cluster",
		e.path, english.Number(int64(e.own)), english.Number(int64(e.total)), english.Number(maxFolderCopies))
}

// refuseLargest stores an error for the files whose aliases copy most, until the others fit. It spares default.yaml, without
// which no node starts. The choice depends only on the present files, so that all nodes make the same one.
func (p *folderParser) refuseLargest() {
	copies := make(map[string]int)
	total := 0
	for name, e := range p.files {
		p.pacer.Rest()
		copies[name] = copiesIn(e.source)
		total += copies[name]
	}
	delete(copies, policy.DefaultNamespace)
	largestFirst := func(a, b string) int { return cmp.Or(cmp.Compare(copies[b], copies[a]), cmp.Compare(b, a)) }
	p.files = maps.Clone(p.files) // The caller's folder must not change.
	remaining := total
	for _, name := range slices.SortedFunc(maps.Keys(copies), largestFirst) {
		if remaining <= maxFolderCopies {
			break
		}
		remaining -= copies[name]
		e := p.files[name]
		e.err = tooManyCopies{e.path, copies[name], total}
		p.files[name] = e
	}
}

// copiesIn returns how many values the aliases and merge keys of a policy copy when it is read.
func copiesIn(source []byte) int {
	// An anchor begins with &, and a merge key with < or with the ! of a tag.
	if !bytes.ContainsAny(source, "&<!") { // Most files need not be parsed twice.
		return 0
	}
	copies := countCopies(source)
	if bytes.ContainsFunc(source, isOddSpace) { // After an error, blameSpaces also reads the file with ordinary spaces.
		copies = max(copies, countCopies(bytes.Map(toOrdinarySpace, source)))
	}
	return copies
}

// countCopies returns 0 for a policy that is refused before it is expanded, so that such a file displaces no other.
func countCopies(source []byte) int {
	r := new(reader)
	defer r.used.collect()
	document, _ := r.parse(source)
	if document == nil {
		return 0
	}
	t := tallyOf(document, 0)
	if t.exceeded() {
		return 0
	}
	return min(t.aliased+t.merged, maxValues) // The expander never does more for one file.
}

// Displaced returns a warning for each file that is refused because the aliases of its folder copy too much. An edit of another
// file can cause that.
func (all Refusals) Displaced() (warnings []Problem) {
	for _, r := range all {
		if _, isDisplaced := r.Err.(tooManyCopies); isDisplaced {
			warnings = append(warnings, Problem{Text: "nodes would refuse " + r.Err.Error()})
		}
	}
	return warnings
}
