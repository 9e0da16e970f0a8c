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

// readTimeout is how long a reload waits for a file. The command weir reload waits a second longer.
const readTimeout = 4 * time.Second

var errStopping = errors.New("this node stops")

// background runs a call that may hang for ever, such as a read on a mount whose server is gone. Such a call cannot be canceled,
// so background runs only one at a time. It is not safe for concurrent use.
type background[T any] struct {
	latest T // latest is the latest result that begin or get has received. The owner may set an initial one.
	// pending delivers the result of the last call. It is nil once get has received that result, and before the first call.
	pending chan T
	late    bool // late is true if a call has timed out, and none has ended in time since.
}

// begin starts the call unless the last one is still running, and reports whether it has started it.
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

// get runs the call and returns its result. It returns the latest earlier result instead if an earlier call is still running, if
// this one takes longer than readTimeout, or if the context ends.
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

// fileSet reads the files of a reloader, and maintains their fault. A file whose read hangs counts as unchanged. The reloader's
// lock protects the set.
type fileSet struct {
	node    *Node
	kind    faults.Kind
	sources []*source

	// hanging and refusal are the two parts of the fault's text. hanging is about files whose read has timed out, and refusal
	// about missing or invalid files. Each is empty while the node reports no such files.
	hanging, refusal string
}

// add adds a source, unless its path is empty. current is its content at the start.
func (s *fileSet) add(path string, current map[string][]byte, read func() (map[string][]byte, error)) *source {
	return s.addSource(path, reading{files: current}, func() reading {
		files, err := read()
		return reading{files: files, err: err}
	})
}

// addSource is add for a function that returns a whole reading. If the path is empty, the source that it returns is never read.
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

// checkHanging reports a fault while reads of some files time out.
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

// stale returns an error if the last read has timed out for some file, and so has returned earlier content. s may be nil.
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

// accept clears the fault that refuse has reported.
func (s *fileSet) accept() {
	s.refusal = ""
	s.node.setFault(s.kind, s.hanging)
}
