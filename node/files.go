package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/faults"
)

// readTimeout is how long a node waits for a file that it has read before. weir reload waits a second longer.
const readTimeout = 4 * time.Second

var errStopping = errors.New("this node stops")

// background runs a call that may hang for ever, as on a mount whose server is gone. No such call can be canceled, so only
// one runs at a time. It is not safe for concurrent use.
type background[T any] struct {
	latest  T      // result
	pending chan T // nil unless a call runs, or its result waits
	late    bool   // a call has timed out, and none has ended in time since
}

// begin starts the call, unless the last one still runs. It reports whether it did.
func (b *background[T]) begin(call func() T) bool {
	if b.pending != nil {
		select {
		case b.latest = <-b.pending:
		default:
			return false
		}
	}
	result := make(chan T, 1)
	b.pending = result
	go func() { result <- call() }()
	return true
}

// get returns the result of the call, or the latest one if it takes longer than readTimeout or the context.
func (b *background[T]) get(ctx context.Context, call func() T) T {
	if ctx.Err() != nil || !b.begin(call) {
		return b.latest
	}
	select {
	case b.latest = <-b.pending:
		b.pending = nil
		b.late = false
	case <-time.After(readTimeout):
		b.late = true
	case <-ctx.Done():
	}
	return b.latest
}

// reading is the result of reading a file, or the files of a directory.
type reading struct {
	files map[string][]byte
	err   error
}

// source is a file or a directory of a fileSet.
type source struct {
	path string
	read func() (map[string][]byte, error)
	background[reading]
}

// fileSet reads the files of a reloader, whose lock protects it, and keeps their fault. A file that hangs counts as unchanged.
type fileSet struct {
	node    *Node
	kind    faults.Kind
	sources []*source

	hanging, refusal string // the parts of the fault
}

// add adds a source with its content at the start, unless the path is empty.
func (s *fileSet) add(path string, current map[string][]byte, read func() (map[string][]byte, error)) {
	if path != "" {
		s.sources = append(s.sources, &source{path, read, background[reading]{latest: reading{files: current}}})
	}
}

// read returns the files of all sources.
func (s *fileSet) read() (map[string][]byte, error) {
	all := make(map[string][]byte)
	var first error
	for _, from := range s.sources {
		got := from.get(s.node.reloading, func() reading {
			files, err := from.read()
			return reading{files, err}
		})
		s.checkHanging()
		maps.Copy(all, got.files)
		if first == nil {
			first = got.err
		}
	}
	if s.node.reloading.Err() != nil {
		return nil, errStopping
	}
	if first != nil {
		return nil, first
	}
	return all, nil
}

// checkHanging reports a fault while files do not answer in time.
func (s *fileSet) checkHanging() {
	var paths []string
	for _, from := range s.sources {
		if from.late && !slices.Contains(paths, from.path) {
			paths = append(paths, from.path)
		}
	}
	text := ""
	if len(paths) > 0 {
		text = fmt.Sprintf("cannot read %s within %s, and goes on with what it read last. Fix the disk or the mount",
			strings.Join(paths, ", "), readTimeout)
	}
	if text != s.hanging {
		s.hanging = text
		s.node.setFault(s.kind, joinFaults(s.hanging, s.refusal))
	}
}

// stale returns an error if the last read has returned an earlier content of some file. The set may be nil.
func (s *fileSet) stale() error {
	if s == nil || s.hanging == "" {
		return nil
	}
	return errors.New("this node " + s.hanging)
}

// refuse reports that the files are invalid.
func (s *fileSet) refuse(text string) {
	s.refusal = text
	s.node.reportFault(s.kind, joinFaults(s.hanging, s.refusal))
}

// accept ends the fault of refuse.
func (s *fileSet) accept() {
	s.refusal = ""
	s.node.setFault(s.kind, s.hanging)
}
