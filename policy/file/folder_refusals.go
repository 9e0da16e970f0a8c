package file

import (
	"fmt"
	"strings"
)

// Refusal says why a file of a folder is not in force.
type Refusal struct {
	Namespace string // Namespace is empty if the name of the file is invalid.
	Err       error  // Err names the file and its problem.
	// outcome says in the message what the node does instead, such as keeping the file's last version. It is empty for a misnamed
	// file, and for a default.yaml that would break a namespace whose file is gone.
	outcome outcome
}

// outcome describes what a node does after it has refused a file.
type outcome string

const (
	unavailable      outcome = "its namespace is unavailable, and keeps its counts"
	kept             outcome = "its last version stays in force, but after a restart a namespace would answer 503"
	keptUntilRestart outcome = "its last version stays in force; to remove the namespace, restart the node"
	defaultsKept     outcome = "its last version stays in force, but the node will not start again until this is fixed"
)

// Refusals lists the files of a folder that are not in force. All other files are in force.
type Refusals []Refusal

// RemovedBlocker returns the namespace whose file is gone, and whose last version keeps default.yaml from loading, or "".
func (all Refusals) RemovedBlocker() string {
	for _, r := range all {
		if breaks, ok := r.Err.(breaksNamespace); ok {
			return breaks.removed
		}
	}
	return ""
}

// Error returns one line for each of the first files, with its first error and what follows from it.
func (all Refusals) Error() string {
	const mostFiles = 5
	var lines []string
	for _, r := range all[:min(len(all), mostFiles)] {
		line, _, _ := strings.Cut(r.Err.Error(), "\n")
		if r.outcome != "" {
			line += " (" + string(r.outcome) + ")"
		}
		lines = append(lines, line)
	}
	if more := len(all) - mostFiles; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more, which weir policy check lists", more))
	}
	return strings.Join(lines, "\n")
}
