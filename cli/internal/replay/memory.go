package replay

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync/atomic"
	"time"

	"weir/internal/english"
)

// To find the suggested limits, a key with several requests in the current window takes up to about 500 bytes, so it counts as
// five toward the bound. Beyond 10,000 different paths, the counts of paths are lower bounds.

// manyKeys is the number of keys from which their tables dominate the heap.
const manyKeys = 250_000

// boundMemory stops the replay at [Options].MaxKeys. From manyKeys on, it also makes the garbage collector run more often.
func (r *run) boundMemory() {
	keys := max(r.keys, r.callers.len)
	if keys >= manyKeys && r.gcPercent == nil {
		// The tables have no pointers, so frequent collections are cheap. Rare ones would double the memory.
		r.gcPercent = new(debug.SetGCPercent(15))
	}
	if r.MaxKeys > 0 && keys > r.MaxKeys {
		r.stopped.Store(true)
	}
}

func (r *run) restoreCollector() {
	if r.gcPercent != nil {
		debug.SetGCPercent(*r.gcPercent)
	}
}

func (r *run) tooManyKeys() error {
	return fmt.Errorf("the counts have outgrown the memory for %s keys after %s, at %s UTC; replay a shorter log, filter it with --path or --host, or raise --max-keys (about 100 bytes each)",
		english.Number(int64(r.MaxKeys)), english.Plural(r.report.Requests, "request"), r.report.To.Format(time.DateTime))
}

// stoppableReader is a log that fails once the replay has stopped, so that the parser does not read the rest of it.
type stoppableReader struct {
	io.Reader
	stopped *atomic.Bool
}

func (s stoppableReader) Read(p []byte) (int, error) {
	if s.stopped.Load() {
		return 0, errors.New("the replay has stopped")
	}
	return s.Reader.Read(p)
}
