package cluster

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/cluster/holder"
	"weir/cluster/snapshot"
	"weir/internal/backup"
	"weir/internal/features"
	"weir/internal/merge"
	"weir/internal/pieces"
	"weir/ring"
	"weir/rpc"
)

// The node that writes or restores a backup file asks the holder of each partition in turn. So only one partition
// at a time is locked or in memory.
const subjectArchive = "archive"

// A query about an archive is one of these bytes and a partition. An empty answer means that the member does not
// hold the partition.
const (
	archiveRead     = 'r' // the answer is the partition's frame in a backup file
	archiveReadCopy = 'c' // the same, and the backup may answer
	archiveCompare  = '?' // the frame follows, and the answer is a merge.Overlap
	archiveMerge    = 'm' // the same, and the holder merges the frame
)

const (
	archiveHead = 5 // bytes before the frame

	// holderPatience is how long a backup or a restore waits for a partition to get a holder.
	holderPatience = 10 * time.Second
	askHolderEvery = 100 * time.Millisecond
)

func (c *Cluster) initArchive() {
	server := &pieces.Server{Handle: c.answerArchive, MaxText: archiveHead + backup.MaxFrame}
	c.subjects[subjectArchive] = server.Answer
	c.subjects[subjectSave] = (&saver{cluster: c}).answer
}

// askHolder sends a query about an archive to the members until one has an answer. If none has, it returns nil, and
// an error if one has rejected the query. Asking again would not help then.
func (c *Cluster) askHolder(ctx context.Context, op byte, partition uint32, frame []byte) ([]byte, error) {
	query := append(binary.BigEndian.AppendUint32([]byte{op}, partition), frame...)
	answer, err := c.answerArchive(ctx, query)
	if len(answer) > 0 {
		return answer, nil
	}
	var rejection error
	note := func(member string, err error) {
		if reason, ok := rejected(err); ok {
			rejection = fmt.Errorf("node %q rejects the request: %s", member, reason)
		}
	}
	note(c.self.Name, err)
	m := c.members.Load()
	peers := m.living()
	if i, ok := m.view.Owner(partition); ok {
		if at := slices.Index(peers, m.byName[m.view.Members()[i].Name]); at > 0 {
			peers[0], peers[at] = peers[at], peers[0]
		}
	}
	for _, p := range peers {
		if !p.has(features.Backups) || c.peers.Silent(c.now(), p.node) {
			continue
		}
		ask := func(piece string) (string, error) { return p.messages.Query(ctx, subjectArchive, piece) }
		answer, err := pieces.Ask(ask, query) // package rpc counts errors
		if len(answer) > 0 {
			return answer, nil
		}
		note(p.node.Name, err)
	}
	return nil, rejection
}

// rejected returns a member's reason if err says that it has rejected a query.
func rejected(err error) (reason string, ok bool) {
	failure, ok := errors.AsType[*rpc.Error](err)
	if !ok || failure.Code != rpc.CodeInvalid {
		return "", false
	}
	return failure.Text, true
}

func (c *Cluster) answerArchive(ctx context.Context, query []byte) ([]byte, error) {
	if len(query) < archiveHead || binary.BigEndian.Uint32(query[1:]) >= ring.Partitions {
		return nil, errArchiveQuery
	}
	switch op, partition := query[0], binary.BigEndian.Uint32(query[1:]); op {
	case archiveRead, archiveReadCopy:
		return c.archive(partition, op == archiveReadCopy), nil
	case archiveCompare, archiveMerge:
		if !c.partitions[partition].status(c.now()).Holds { // which saves decoding
			return nil, nil
		}
		r, err := decodeArchive(query[archiveHead:], c.loadingClock())
		if err != nil {
			return nil, &rpc.Error{Code: rpc.CodeInvalid, Text: "cannot decode the partition: " + err.Error()}
		}
		if r.Partition != partition {
			break
		}
		if overlap := c.unarchive(ctx, &r, op == archiveMerge); overlap != 0 {
			return []byte{byte(overlap)}, nil
		}
		return nil, nil
	}
	return nil, errArchiveQuery
}

var errArchiveQuery = &rpc.Error{Code: rpc.CodeInvalid, Text: "malformed query about a backup"}

// archive returns the frame of a partition, or nil.
func (c *Cluster) archive(partition uint32, orCopy bool) []byte {
	r := merge.Record{Partition: partition, Revises: true}
	out, ok := newOutput(), false
	c.step(partition, &out.Out, func(p *holder.Partition) { r.History, ok = p.Archive(c.now(), orCopy, &out.Out) })
	c.emit(out)
	if !ok {
		return nil
	}
	return r.Append(clockBytes(c.savingClock()))
}

// unarchive compares or merges a partition. After a merge it waits a moment for the partition's backup, so that a
// restore goes no faster than replication.
func (c *Cluster) unarchive(ctx context.Context, r *merge.Record, apply bool) (overlap merge.Overlap) {
	p, out := &c.partitions[r.Partition], newOutput()
	var copied chan struct{}
	c.step(r.Partition, &out.Out, func(*holder.Partition) {
		overlap = p.Unarchive(c.now(), &r.History, apply, &out.Out)
		if apply && overlap == merge.Adds {
			copied = make(chan struct{})
			p.refunds = append(p.refunds, pendingRefund{p.BatchNumber(), copied})
		}
	})
	c.emit(out)
	if copied == nil {
		return overlap
	}
	select {
	case <-copied:
	case <-time.After(rpc.DefaultTimeout / 2):
	case <-ctx.Done():
	}
	p.stopAwaitingCopy(copied)
	return overlap
}

// loadingClock reads the wall clock first, for the same reason as savingClock reads it last.
func (c *Cluster) loadingClock() snapshot.Clock {
	wall := c.config.Wall().UnixNano()
	return snapshot.Clock{Deciding: c.clock(), Wall: wall}
}

func clockBytes(clock snapshot.Clock) []byte {
	b, _ := binary.Append(nil, binary.BigEndian, clock) // its size is fixed
	return b
}

// cutClock returns the clock with which a frame begins, and the rest.
func cutClock(frame []byte) (clock snapshot.Clock, rest []byte, ok bool) {
	n, err := binary.Decode(frame, binary.BigEndian, &clock)
	return clock, frame[n:], err == nil
}

// decodeArchive converts the frame of a partition to this node's clock.
func decodeArchive(frame []byte, now snapshot.Clock) (merge.Record, error) {
	saved, rest, ok := cutClock(frame)
	_, shift := now.Since(saved)
	records, err := merge.DecodeRecords(rest, shift)
	if !ok || err != nil || len(records) != 1 {
		return merge.Record{}, cmp.Or(err, merge.ErrInvalid)
	}
	r := records[0]
	if r.Partition >= ring.Partitions || len(r.History.Parts) == 0 {
		return merge.Record{}, merge.ErrInvalid
	}
	return r, nil
}

// pause waits before partitions without a holder are tried again.
func (c *Cluster) pause(ctx context.Context) error {
	select {
	case <-time.After(askHolderEvery):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-c.stop:
		return context.Canceled
	}
}
