package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"weir/internal/recordfile"
	"weir/internal/records"
	"weir/rpc"
)

// Every node has all records. The node that takes a write pushes it to the others (records_push.go). A node
// that has missed a push pulls what it lacks (records_pull.go).

const (
	subjectPush  = "records.push"
	subjectPull  = "records.pull"
	subjectFlush = "records.flush"
)

const _ = uint(rpc.MaxQuery - records.MaxMessage - rpc.MaxName - 2) // compiles only if a query can carry any message

// recordStore is this node's copy of the replicated records.
type recordStore struct {
	set   *records.Set
	file  *recordfile.File // nil without a disk
	stats RecordStats

	caughtUp  atomic.Bool          // see AwaitRecords
	awaiting  atomic.Int32         // calls of AwaitRecords
	differing atomic.Pointer[peer] // the last peer that asked with other records than this node has

	applying sync.Mutex // held while notes are neither in the queue nor in the set

	mu        sync.Mutex
	notes     []records.Record
	noteBytes int
	noted     chan struct{} // receives when notes is no longer empty
}

// RecordStats counts what happens to records on one node.
type RecordStats struct {
	Durable, OneDisk, InMemory atomic.Uint64 // calls of WriteRecords, by their storage
	Pulled                     atomic.Uint64 // records that no push had brought
	DroppedNotes               atomic.Uint64 // because the queue or the table was full
}

func (c *Cluster) initRecords() {
	c.records.set = records.New(c.config.Wall, c.config.HashKey)
	c.records.noted = make(chan struct{}, 1)
	c.subjects[subjectPush], c.subjects[subjectPull] = c.answerPush, c.answerPull
	c.subjects[subjectFlush] = c.answerFlush
}

func (c *Cluster) startRecords() {
	ctx, cancel := context.WithCancel(context.Background())
	c.workers.Go(func() {
		<-c.stop
		cancel()
	})
	c.workers.Go(func() { c.writeNotes(ctx) })
	c.workers.Go(func() { c.repairRecords(ctx) })
}

// Records returns this node's copy of the records, to read and to watch. Change them only with
// [Cluster.WriteRecords] and [Cluster.NoteRecord].
func (c *Cluster) Records() *records.Set { return c.records.set }

// RecordStats returns the counters of this node.
func (c *Cluster) RecordStats() *RecordStats { return &c.records.stats }

// KeepRecords loads the records from a file, and saves all changes there until [Cluster.CloseRecords]. Call it
// before [Cluster.Open].
func (c *Cluster) KeepRecords(path string) (loaded recordfile.Loaded) {
	c.records.file, loaded = recordfile.Open(path, c.records.set)
	return loaded
}

// RecordsProblem returns why this node cannot save its records to their file, or nil.
func (c *Cluster) RecordsProblem() error {
	if c.records.file == nil {
		return nil
	}
	return c.records.file.Problem()
}

// RecordsInMemory reports whether no member is known to keep the records in a file.
func (c *Cluster) RecordsInMemory() bool {
	for _, p := range c.members.Load().byName {
		if p.keepsRecords.Load() {
			return false
		}
	}
	return c.records.file == nil
}

// CloseRecords saves the last notes and changes, and closes the file.
func (c *Cluster) CloseRecords(ctx context.Context) error {
	if c.records.file == nil {
		return nil
	}
	c.applyNotes()
	return c.records.file.Close(ctx)
}

var errNoFile = errors.New("cluster: this node keeps its records in memory only")

// syncRecords waits until this node's disk has all records.
func (c *Cluster) syncRecords(ctx context.Context) error {
	if c.records.file == nil {
		return errNoFile
	}
	return c.records.file.Sync(ctx)
}
