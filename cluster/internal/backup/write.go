package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/storage/backupfile"
	"weir/internal/timing"
	"weir/ring"
)

// These are the kinds of content that reports name, besides the tables of records.
const (
	contentCounts = "buckets"
	contentBlocks = "blocks"
)

// backupChunk is the size of a frame of records in bytes. A restore locks the set of records for one frame at a time.
const backupChunk = 32 << 10

// Write writes the counts, blocks and records of the whole cluster as a stream. The backup has every change from before the call,
// unless the result says that it is incomplete. After an error the stream lacks its end frame, so readers refuse it.
func (s *Service) Write(ctx context.Context, to io.Writer, source backupfile.Source) (backupfile.End, error) {
	origin := s.local.Origin
	b := backupRun{Service: s, file: backupfile.NewWriter(to, backupfile.Head{
		ID: rand.Text(), Created: s.local.Wall().UTC().Truncate(time.Second), Policy: source.Policy,
		RingFormat: origin.Format, Partitions: origin.Partitions, HashKey: origin.HashKey,
	})}
	withProgress(source.Progress, func() {
		b.gather(ctx)
		b.lacks(source.Incomplete()...)
	})
	if err := b.writeText(source.Note); err != nil {
		return backupfile.End{}, err
	}
	if err := b.writeRecords(); err != nil {
		return backupfile.End{}, err
	}
	if err := b.writePartitions(ctx, source.Progress); err != nil {
		return backupfile.End{}, err
	}
	if len(b.end.Incomplete) == 0 {
		withProgress(source.Progress, func() { b.lacks(source.Incomplete()...) })
	}
	b.warnOfAbsent()
	return b.end, b.file.Close(b.end)
}

// withProgress calls wait, which must have a deadline, and keeps advancing progress until it returns. progress may be nil.
func withProgress(progress backupfile.Progress, wait func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait()
	}()
	for progress != nil {
		select {
		case <-done:
			return
		case <-time.After(100 * time.Millisecond):
			progress.Advance()
		}
	}
	<-done
}

// backupRun is a backup that is being written.
type backupRun struct {
	*Service
	file *backupfile.Writer
	end  backupfile.End // end collects the contents, warnings and causes of incompleteness for the end of the file.
	// pacer inserts pauses between the frames, so that the backup leaves CPU time for decisions.
	pacer fair.Pacer
}

// has notes that the backup contains so many things of a kind.
func (b *backupRun) has(kind string, count int) {
	b.end.Contents = append(b.end.Contents, backupfile.Content{Kind: kind, Count: count})
}

// lacks notes reasons why the backup is incomplete.
func (b *backupRun) lacks(causes ...string) {
	for _, cause := range causes {
		if !slices.Contains(b.end.Incomplete, cause) {
			b.end.Incomplete = append(b.end.Incomplete, cause)
		}
	}
}

// gather fetches the records and blocks of the other members.
func (b *backupRun) gather(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.Gathering)
	defer cancel()
	withoutBlocks := make(chan []string)
	go func() { withoutBlocks <- b.node.GatherBlocks(ctx) }()
	found := b.records.Gather(ctx, b.limiter.Backlogs()...)
	b.lacks(records.DescribeUnconfirmed(found.Unconfirmed)...)
	b.lacks(records.DescribeUnconfirmed(<-withoutBlocks)...)
	b.lacks(records.DescribePending(found.Pending)...)
}

func (b *backupRun) writeText(note string) error {
	b.has(contentBlocks, b.blocked())
	clock := b.local.SavingClock()
	return b.file.Write(backupfile.TextFrame, append(clockBytes(clock), b.local.Text(note, clock)...))
}

func (b *backupRun) writeRecords() error {
	set := b.records.Set()
	set.Sweep()
	for _, t := range records.Tables() {
		b.has(t.String(), set.Size(t).Records)
	}
	for chunk := range records.Chunks(set.Entries(), backupChunk) {
		if err := b.file.Write(backupfile.RecordsFrame, chunk); err != nil {
			return err
		}
		b.pacer.Rest()
	}
	return nil
}

// writePartitions asks for each partition, and again for those that had no holder. After holderPatience, it also accepts the
// replicas' copies.
func (b *backupRun) writePartitions(ctx context.Context, progress backupfile.Progress) error {
	missing := make([]uint32, ring.Partitions)
	for i := range missing {
		missing[i] = uint32(i)
	}
	b.members.AwaitGreetings(ctx)
	counts := 0
	unreadable := make(map[string]int) // unreadable counts the partitions for each error.
	var deadline time.Time
	for op := byte(opRead); ; {
		last := !deadline.IsZero() && time.Now().After(deadline)
		if last {
			op = opReadReplica
		}
		var left []uint32
		for _, partition := range missing {
			frame, live, err := b.readPartition(ctx, op, partition)
			if progress != nil {
				progress.Advance()
			}
			if err != nil {
				unreadable[err.Error()]++
				continue
			}
			if frame == nil {
				left = append(left, partition)
				continue
			}
			b.pacer.Rest()
			counts += live
			if err := b.file.Write(backupfile.PartitionFrame, frame); err != nil {
				return err
			}
		}
		missing = left
		if len(missing) == 0 || last {
			break
		}
		if deadline.IsZero() {
			deadline = time.Now().Add(holderPatience)
		}
		if err := b.pause(ctx); err != nil {
			return err
		}
	}
	b.has(contentCounts, counts)
	for _, reason := range slices.Sorted(maps.Keys(unreadable)) {
		b.lacks(fmt.Sprintf("%d of %d partitions could not be read, because %s", unreadable[reason], ring.Partitions, reason))
	}
	if len(missing) > 0 {
		b.lacks(fmt.Sprintf("%d of %d partitions could not be read, because no node that holds them answered; see weir status", len(missing), ring.Partitions))
	}
	return nil
}

// readPartition returns the frame of a partition and its number of counts, or nil if no holder answers. If the holder rejects the
// query, readPartition accepts the replica's copy. After an error, asking again would not help.
func (b *backupRun) readPartition(ctx context.Context, op byte, partition uint32) (frame []byte, counts int, err error) {
	frame, err = b.askHolder(ctx, op, partition, nil)
	if err != nil {
		frame, _ = b.askHolder(ctx, opReadReplica, partition, nil)
	}
	if frame == nil {
		return nil, 0, err
	}
	delta, err := decodePartition(frame, b.local.LoadingClock())
	if err != nil {
		return nil, 0, fmt.Errorf("the holder's answer cannot be decoded: %w", err)
	}
	counts, _ = delta.Lineage.CountWords(b.local.Clock())
	return frame, counts, nil
}

// warnOfAbsent adds a warning for each failed or silent member, which may be counting without the others.
func (b *backupRun) warnOfAbsent() {
	for _, p := range b.members.Peers() {
		if p.Failed() || p.Silent() {
			b.end.Warnings = append(b.end.Warnings, fmt.Sprintf("node %q does not answer. If it is only cut off, what it has counted since is missing", p.Node().Name))
		}
	}
}
