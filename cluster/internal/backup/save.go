package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/cluster/internal/membership"
	"weir/cluster/internal/recordsync"
	"weir/internal/query"
	"weir/rpc"
)

// saveQuery asks a member to write a restore to its disk. The question is the ID of the restore, a space and the backup's note.
// The answer is empty after success, saveBusy if the member needs more time, or else a problem.
var saveQuery = query.New("restore.save", query.Text, query.Text)

const (
	saveBusy     = "busy"
	savePatience = 45 * time.Second
)

// save has all living members save the restored state, and adds the members that have not saved it to the report.
func (r *restoreRun) save(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, savePatience)
	defer cancel()
	r.records.PushNotes(ctx)
	question := rand.Text() + " " + r.note
	var mu sync.Mutex
	var problems []string
	await := func(member string, ask func() (string, error)) {
		answer, err := ask()
		for err == nil && answer == saveBusy && ctx.Err() == nil {
			answer, err = ask()
		}
		if reason, ok := rejected(err); ok {
			answer = cmp.Or(reason, "it rejects the request")
		} else if err != nil || answer == saveBusy {
			answer = "it does not answer in time"
		}
		if answer != "" {
			mu.Lock()
			defer mu.Unlock()
			problems = append(problems, fmt.Sprintf("node %q has not saved the restore (%s), so a stop of all nodes could lose some of it; see weir status", member, answer))
		}
	}
	var calls sync.WaitGroup
	for _, p := range membership.Living(r.members) {
		if p.Greeted() {
			calls.Go(func() {
				await(p.Node().Name, func() (string, error) { return saveQuery.Ask(ctx, membership.Patiently(p), question) })
			})
		}
	}
	await(r.local.Self.Name, func() (string, error) { return r.saver.answer(ctx, question) })
	calls.Wait()
	slices.Sort(problems)
	r.report.Incomplete = append(r.report.Incomplete, problems...)
}

// saver answers saveQuery. It runs one save at a time, which may outlast several queries.
type saver struct {
	// save writes the node's state to its disk, after it has merged note, which has the backup's calendars and former windows.
	save func(note string) error

	mu   sync.Mutex // mu protects last.
	last *saving    // last is the running or latest save. It is nil before the first one.
}

// saving is one save of a restore to this node's disk.
type saving struct {
	restore string        // restore is the ID of the restore. A repeated query finds its save by it, instead of starting another.
	done    chan struct{} // done is closed when the save has ended.
	err     error         // err is the result. It may be read only after done is closed.
}

// answer starts the save of a restore if necessary, and waits a moment for its result.
func (s *saver) answer(ctx context.Context, question string) (string, error) {
	restore, note, _ := strings.Cut(question, " ")
	run := s.begin(restore, note)
	select {
	case <-run.done:
	case <-time.After(rpc.DefaultTimeout / 2):
		return saveBusy, nil
	case <-ctx.Done():
		return saveBusy, nil
	}
	switch {
	case run.restore != restore:
		return saveBusy, nil
	case run.err != nil:
		return run.err.Error(), nil
	}
	return "", nil
}

// begin returns the save of a restore, which it starts if necessary. While the save of another restore is running, it returns
// that one instead.
func (s *saver) begin(restore, note string) *saving {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last != nil && (s.last.restore == restore || !isClosed(s.last.done)) {
		return s.last
	}
	run := &saving{restore: restore, done: make(chan struct{})}
	s.last = run
	go func() { // Close does not wait for this goroutine, because a disk may hang.
		defer close(run.done)
		run.err = s.save(note)
	}()
	return run
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// saveRestored writes counts, blocks, calendars and records to this node's disk, if it has one.
func (s *Service) saveRestored(note string) error {
	ctx, cancel := context.WithTimeout(context.Background(), savePatience)
	defer cancel()
	own := s.limiter.MergeNote(note) // Merging again prolongs the restored counters of edited periods.
	saved, err := s.node.SaveRestored(own)
	unsynced := s.records.Sync(ctx)
	switch {
	case errors.Is(unsynced, recordsync.ErrNoFile):
		return err
	case !saved:
		err = errors.New("it cannot use its snapshot; follow the advice of that fault, and restore again")
	}
	return errors.Join(err, unsynced)
}
