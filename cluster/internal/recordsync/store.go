// Package recordsync gives every node all records.
//
// The node that takes a write pushes it to the others (push.go). A node that has missed a push pulls what it lacks (pull.go).
// Decisions must not wait for a write, so they only queue their changes, which are called notes (notes.go). Before a list or a
// backup claims to be complete, every member must confirm that this node lacks nothing (gather.go).
package recordsync

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/cluster/internal/membership"
	"weir/internal/query"
	"weir/internal/records"
	"weir/internal/records/recordfile"
	"weir/rpc"
)

var (
	pushQuery  = query.New("records.push", query.Text, query.Text)
	pullQuery  = query.New("records.pull", query.Text, query.Text)
	flushQuery = query.New("records.flush", query.Text, query.Text)
)

const _ = uint(rpc.MaxQuery - records.MaxMessage - rpc.MaxName - 2) // This compiles only if a query can carry any message.

// Store is this node's copy of the replicated records: the overrides, the customers' names and the history. It is safe for
// concurrent use.
type Store struct {
	// local has this node's name and wall clock, and signals when the cluster closes.
	local membership.Local
	// members reaches the peers for pushes and pulls.
	members membership.Members
	// expectsOthers reports whether a node without peers should have some. Its disk alone then makes no write durable.
	expectsOthers func() bool

	// set has the records, in memory.
	set *records.Set
	// file saves the set, so that it survives a restart. It is nil without a disk, and does not change once the cluster is open.
	file  *recordfile.File
	stats Stats

	// caughtUp is true once Await has fetched the other members' records. It never becomes false again. A joining peer then needs
	// only this node's answer.
	caughtUp atomic.Bool
	// awaiting is the number of running calls of Await. While it is not 0, repair makes no periodic pulls, which would compete
	// with them.
	awaiting atomic.Int32
	// differing is the last peer whose pull has shown other records than this node has. repair pulls from it, and resets it to nil.
	differing atomic.Pointer[membership.Peer]

	// unshared has the notes that no peer has confirmed, so that this node can hand them over before it leaves.
	unshared unshared

	// applying is held while notes are neither in the queue nor in the set, so that a concurrent flush waits for them. It is
	// taken before mu.
	applying sync.Mutex

	mu        sync.Mutex       // mu protects notes, noteBytes, keepsFile and turns.
	notes     []records.Record // notes is the queue of changes that are not in the set yet. Only urgent ones may exceed maxNotes.
	noteBytes int              // noteBytes is the size of the keys and values in notes. It bounds the memory of the queue.
	noted     chan struct{}    // noted receives when notes is no longer empty.
	// keepsFile says whether each current peer keeps its records in a file, according to that peer. If no member does, the node
	// reports that a stop would lose the overrides.
	keepsFile map[membership.Peer]bool

	// turns has a channel for each living peer, which is full while notes are pushed to that peer, so that each peer gets one
	// batch at a time. The map is replaced, never changed.
	turns map[membership.Peer]chan struct{}
}

// Stats counts what happens to records on one node.
type Stats struct {
	// Durable, OneDisk and InMemory count the calls of Write, by how safe the write was: on the disks of two nodes or of the only
	// node, on one disk, or only in memory.
	Durable, OneDisk, InMemory atomic.Uint64
	// Pulled counts the records that this node had to fetch, because no push of their writer had brought them.
	Pulled atomic.Uint64
	// DroppedNotes counts the notes dropped because the queue or the table was full.
	DroppedNotes atomic.Uint64
}

// New returns an empty store that answers the queries of other members. expectsOthers reports whether a node without
// peers should have some: its disk alone then makes no write durable.
func New(local membership.Local, members membership.Members, expectsOthers func() bool) *Store {
	s := &Store{
		local: local, members: members, expectsOthers: expectsOthers,
		set: records.New(local.Wall, local.Origin.HashKey), noted: make(chan struct{}, 1), keepsFile: make(map[membership.Peer]bool),
	}
	pushQuery.Handle(members, s.answerPush)
	pullQuery.Handle(members, s.answerPull)
	flushQuery.Handle(members, s.answerFlush)
	return s
}

// Run writes notes and repairs the set until the cluster closes. untilNext returns when periodic work is due.
func (s *Store) Run(untilNext func(period time.Duration) time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	workers.Go(func() { s.writeNotes(ctx) })
	workers.Go(func() { s.repair(ctx, untilNext) })
	<-s.local.Closed
	cancel()
	workers.Wait()
}

// Set returns this node's copy of the records, to read and to watch. Change them only with
// [Store.Write] and [Store.Note].
func (s *Store) Set() *records.Set { return s.set }

// Stats returns the counters of this node.
func (s *Store) Stats() *Stats { return &s.stats }

// Keep loads the records from a file, and saves all changes there until [Store.Close]. Call it
// before the cluster opens.
func (s *Store) Keep(path string) (loaded recordfile.Loaded) {
	s.file, loaded = recordfile.Open(path, s.set)
	return loaded
}

// Problem returns why this node cannot save its records to their file, or nil.
func (s *Store) Problem() error {
	if s.file == nil {
		return nil
	}
	return s.file.Problem()
}

// InMemory reports whether no member is known to keep the records in a file.
func (s *Store) InMemory() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.members.Peers() {
		if s.keepsFile[p] {
			return false
		}
	}
	return s.file == nil
}

// noteFile notes whether a peer keeps its records in a file, and forgets former peers.
func (s *Store) noteFile(p membership.Peer, keeps bool) {
	current := s.members.Peers()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keepsFile[p] = keeps
	maps.DeleteFunc(s.keepsFile, func(known membership.Peer, _ bool) bool { return !slices.Contains(current, known) })
}

// Close saves the last notes and changes, and closes the file.
func (s *Store) Close(ctx context.Context) error {
	if s.file == nil {
		return nil
	}
	s.applyNotes()
	return s.file.Close(ctx)
}

// ErrNoFile is the error of [Store.Sync] on a node without a disk.
var ErrNoFile = errors.New("cluster: this node keeps its records in memory only")

// Sync waits until this node's disk has all records.
func (s *Store) Sync(ctx context.Context) error {
	if s.file == nil {
		return ErrNoFile
	}
	return s.file.Sync(ctx)
}
