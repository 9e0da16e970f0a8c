package node

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/textfile"
	"weir/policy/file"
)

// checkEvery is how often a node looks for changed files and for faults.
const checkEvery = 2 * time.Second

// settleTime is how long changed files must stay the same before a node applies them by itself. An editor may write a file in
// several pieces, and the first pieces can be valid on their own.
const settleTime = 250 * time.Millisecond

// reloader applies a set of files again when they change. If one file is invalid, the whole last valid set stays in force.
type reloader struct {
	paths  map[string]string // paths has the path of each file by the Field of its ConfigError, for messages.
	read   func() (files map[string][]byte, err error)
	apply  func(files map[string][]byte) (warnings []file.Problem, err error)
	refuse func(problem string) // refuse reports missing and invalid files.
	files  *fileSet             // files is the set whose files read returns. It may be nil.

	mu      sync.Mutex        // mu protects the fields below, and is held during a whole reload.
	applied map[string][]byte // applied has the files in force.
	refused map[string][]byte // refused has the last files that failed. It is nil if one of them could not be read.
	// failures counts the consecutive failures of the refused files. A reported failure sets it to 2, and a success to 0.
	failures int
	invalid  error // invalid is the error of the refused files if they cannot be parsed, and otherwise nil.
}

// readFiles returns the contents of files by name. It omits those without a path.
func readFiles(paths map[string]string) (map[string][]byte, error) {
	files := make(map[string][]byte)
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		if paths[name] == "" {
			continue
		}
		data, err := textfile.Read(paths[name])
		if err != nil {
			return nil, &ConfigError{name, err}
		}
		files[name] = data
	}
	return files, nil
}

// reload applies the files if they have changed, or if force is set. It retries refused files, because they may become valid
// without a change, such as a certificate whose validity begins tomorrow. But it does not parse the same invalid policy again,
// which can take seconds.
func (r *reloader) reload(force bool) (warnings []file.Problem, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	files, err := r.read()
	if !force && err == nil && r.isNew(files) {
		first := files
		time.Sleep(settleTime)
		if files, err = r.read(); err == nil && !maps.EqualFunc(files, first, bytes.Equal) {
			return nil, nil // The files are still changing, so leave them to the next run.
		}
	}
	if errors.Is(err, errStopping) {
		return nil, err
	}
	stale := r.files.stale()
	warnings, err = r.update(files, err, force && stale == nil)
	return warnings, cmp.Or(stale, err)
}

// isNew reports whether the files are neither in force nor known to be refused. The caller must hold mu.
func (r *reloader) isNew(files map[string][]byte) bool {
	return !maps.EqualFunc(files, r.applied, bytes.Equal) && !maps.EqualFunc(files, r.refused, bytes.Equal)
}

// update handles the result of a read. The caller must hold mu.
func (r *reloader) update(files map[string][]byte, readErr error, force bool) (warnings []file.Problem, err error) {
	err = readErr
	if err == nil {
		if !force && r.failures == 0 && maps.EqualFunc(files, r.applied, bytes.Equal) {
			return nil, nil
		}
		if !force && r.invalid != nil && maps.EqualFunc(files, r.refused, bytes.Equal) {
			err = r.invalid
		} else {
			warnings, err = r.apply(files)
		}
	}
	if err != nil {
		r.noteFailure(files, err, force)
		return warnings, err
	}
	r.applied, r.failures, r.invalid = files, 0, nil
	return warnings, nil
}

// noteFailure remembers files that have failed, and reports them. The caller must hold mu.
func (r *reloader) noteFailure(files map[string][]byte, err error, force bool) {
	r.invalid = nil
	if files != nil && isParseError(err) {
		r.invalid = err
	}
	if !maps.EqualFunc(files, r.refused, bytes.Equal) {
		r.refused, r.failures = files, 0
	}
	// Report the failure once, when it occurs for the second time. While an operator replaces files, one of them may be missing
	// for a moment, or may not fit the others.
	if r.failures++; force || r.failures == 2 {
		r.failures = 2
		r.refuse(r.explain(err))
	}
}

// isParseError reports whether the same files would cause the error again.
func isParseError(err error) bool {
	_, ofFile := errors.AsType[file.Errors](err)
	_, ofFolder := errors.AsType[file.Refusals](err)
	return ofFile || ofFolder
}

// explain returns an error in one line, with the path of the file.
func (r *reloader) explain(err error) string {
	var read *fs.PathError // Such an error already has the path.
	var config *ConfigError
	switch {
	case errors.As(err, &read):
		err = read
	case errors.As(err, &config) && r.paths[config.Field] != "":
		err = fmt.Errorf("%s: %w", r.paths[config.Field], config.Err)
	}
	return strings.ReplaceAll(err.Error(), "\n", "; ")
}

// Reload reads the policy and the credentials again, and logs the result. Invalid files change
// nothing. The node also reloads by itself when a file changes.
// Reload waits only a few seconds for a file that hangs.
func (n *Node) Reload() {
	n.reloadCredentials(true)
	n.reloadPolicyFiles(true)
}

func (n *Node) reloadCredentials(force bool) {
	_, _ = n.credentialsReloader.reload(force)
	n.checkCertificate()
}

func (n *Node) reloadPolicyFiles(force bool) {
	if n.config.hasPolicyFiles() {
		n.policyReloader.retryIfIdle()
		_, _ = n.policyReloader.reload(force)
		n.checkDomains()
	}
}

// periodic runs a function at regular intervals. The zero value runs nothing.
type periodic struct {
	cancel context.CancelFunc
	worker sync.WaitGroup
}

func (p *periodic) start(every time.Duration, f func(context.Context)) {
	p.run(func(ctx context.Context) {
		for wait(ctx, every); ctx.Err() == nil; wait(ctx, every) {
			f(ctx)
		}
	})
}

// run is like start, for a function that repeats its work by itself until its context ends.
func (p *periodic) run(f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	p.worker.Go(func() { f(ctx) })
}

// stop cancels the function's context, and waits until the function has returned.
func (p *periodic) stop() {
	if p.cancel != nil {
		p.cancel()
	}
	p.worker.Wait()
}
