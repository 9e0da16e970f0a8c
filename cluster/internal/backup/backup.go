// Package backup writes a backup of the whole cluster (write.go), and restores one (restore.go).
//
// The node that does so asks the holder of each partition in turn (partitions.go). So only one partition at a time is locked or
// in memory. One restore runs at a time (turn.go), and it ends when every member has saved it (save.go).
package backup

import (
	"context"
	"sync/atomic"

	"weir/cluster/internal/membership"
	"weir/cluster/internal/merge"
	"weir/cluster/internal/pieces"
	"weir/cluster/internal/recordsync"
	"weir/internal/query"
	"weir/internal/records"
	"weir/internal/records/blocks"
	"weir/internal/storage/backupfile"
)

// Node has the counts and blocks of this member.
type Node interface {
	// Owner returns the name of the partition's owner, or "" if it has none.
	Owner(partition uint32) string
	Holds(partition uint32) bool
	// Backup returns the counts of a partition that this node holds. With orReplica, it also answers as the partition's replica.
	Backup(partition uint32, orReplica bool) (merge.Lineage, bool)
	// RestoreBackup compares a partition of a backup with this node's, and merges it if apply is true. It returns 0 unless this
	// node holds the partition.
	RestoreBackup(ctx context.Context, r *merge.Delta, apply bool) merge.Overlap
	// SpreadBlocks exchanges blocks with all members, beginning with the changes.
	SpreadBlocks(ctx context.Context, changes ...blocks.Entry)
	// GatherBlocks fetches the blocks of all living members, and returns the names of the members that have not sent them.
	GatherBlocks(ctx context.Context) (unconfirmed []string)
	// SaveRestored forgets cached refusals, and saves counts, blocks and the note if the node has a disk.
	SaveRestored(note string) (saved bool, _ error)
}

// Limiter restores what only a limiter understands: the calendars and former windows in a backup's note, and the names
// of customers.
type Limiter interface {
	// CheckNote returns a warning for each bucket whose counts the restore cannot add up.
	CheckNote(ctx context.Context, note string) []string
	// MergeNote merges the backup's note, and returns the node's own. It runs on every member, and more than once.
	MergeNote(note string) string
	// JoinCounters moves counts to the periods of a chunk of records that the cluster has just merged. It returns the
	// number of counters that keep their own period, and a sentence for each move that has failed.
	JoinCounters(ctx context.Context, chunk string) (apart int, unfinished []string, err error)
	// Backlogs returns the pending work that may still produce records, such as names that wait for theirs. A backup must wait
	// for that work.
	Backlogs() []records.Backlog
}

// noLimiter is the Limiter of a cluster that only decides checks.
type noLimiter struct{}

func (noLimiter) CheckNote(context.Context, string) []string                  { return nil }
func (noLimiter) Backlogs() []records.Backlog                                 { return nil }
func (noLimiter) MergeNote(string) string                                     { return "" }
func (noLimiter) JoinCounters(context.Context, string) (int, []string, error) { return 0, nil, nil }

// mergeNoteQuery calls [Limiter.MergeNote].
var mergeNoteQuery = query.New("restore.merge-note", query.Text, query.Text)

// Service is one node's part in backups. It is safe for concurrent use: of its fields, only restoring changes once the cluster is
// open.
type Service struct {
	// local has this node's name, its clocks and the blocked callers, and identifies the cluster in files.
	local membership.Local
	// members reaches the other nodes, for their partitions and for the steps of a restore.
	members membership.Members
	// node reads and merges the counts of this node's own partitions.
	node Node
	// records has the overrides, the customers' names and the history, which a backup includes.
	records *recordsync.Store
	// limiter restores what this package does not understand, such as calendars and customers' names. It is never nil: until
	// SetLimiter is called, it is a noLimiter.
	limiter Limiter
	// saver writes the result of a restore to this node's disk when the restoring node asks for that.
	saver *saver

	// restoring is true while this node runs a restore, or asks the others whether it may. Only one restore may run at a time,
	// because two could both move a count.
	restoring atomic.Bool
}

// New returns a service that answers the queries of other members.
func New(local membership.Local, members membership.Members, node Node, records *recordsync.Store) *Service {
	s := &Service{local: local, members: members, node: node, records: records, limiter: noLimiter{}}
	s.saver = &saver{save: s.saveRestored}
	partitions := &pieces.Server{Handle: s.answerPartition, MaxText: queryHead + backupfile.MaxFrame}
	partitionQuery.Handle(members, partitions.Answer)
	restoringQuery.Handle(members, s.answerRestoring)
	saveQuery.Handle(members, s.saver.answer)
	mergeNoteQuery.Handle(members, func(_ context.Context, note string) (string, error) { return s.limiter.MergeNote(note), nil })
	return s
}

// SetLimiter sets the limiter that restores notes and names. Call it before the cluster opens.
func (s *Service) SetLimiter(l Limiter) { s.limiter = l }

// blocked returns the number of blocked callers.
func (s *Service) blocked() (n int) {
	at := s.local.Clock()
	for _, e := range s.local.Blocks.Entries() {
		if e.Until > at {
			n++
		}
	}
	return n
}
