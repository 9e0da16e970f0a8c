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
	"weir/policy/file"
)

// readTimeout is how long a node waits for a file that it has read before. weir reload waits a second longer.
const readTimeout = 4 * time.Second

var errStopping = errors.New("this node stops")

// background runs a call that may hang for ever, as on a mount whose server is gone. No such call can be canceled, so only
// one runs at a time. It is not safe for concurrent use.
type background[T any] struct {
	latest  T      // latest is the latest result that begin or get has received. The owner may set an initial one.
	pending chan T // pending delivers the result of the last call. It is nil unless that call runs, or its result waits.
	late    bool   // late is true if a call has timed out, and none has ended in time since.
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

	// folder has the same files if they are a folder of policies.
	folder file.Folder
}

// source is a file or a directory of a fileSet.
type source struct {
	path string
	read func() reading
	background[reading]
}

// fileSet reads the files of a reloader, whose lock protects it, and keeps their fault. A file that hangs counts as unchanged.
type fileSet struct {
	node    *Node
	kind    faults.Kind
	sources []*source

	// hanging and refusal are the parts of the fault's text, about files that do not answer and about missing or invalid ones.
	// Each is empty while the node reports no such files.
	hanging, refusal string
}

// add adds a source with its content at the start, unless the path is empty.
func (s *fileSet) add(path string, current map[string][]byte, read func() (map[string][]byte, error)) *source {
	return s.addSource(path, reading{files: current}, func() reading {
		files, err := read()
		return reading{files: files, err: err}
	})
}

// addSource is add for any reading. It returns the source, which stays empty if the path is.
func (s *fileSet) addSource(path string, current reading, read func() reading) *source {
	from := &source{path, read, background[reading]{latest: current}}
	if path != "" {
		s.sources = append(s.sources, from)
	}
	return from
}

// read returns the files of all sources.
func (s *fileSet) read() (map[string][]byte, error) {
	all := make(map[string][]byte)
	var first error
	for _, from := range s.sources {
		got := from.get(s.node.reloading, from.read)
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
