package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"weir/cluster/blocks"
	"weir/internal/backup"
	"weir/internal/english"
	"weir/internal/fair"
	"weir/internal/features"
	"weir/internal/merge"
	"weir/internal/records"
	"weir/ring"
)

// RestoreBackup merges a stream of [Cluster.WriteBackup] into the cluster, or only checks it. It adds what the
// cluster lacks, so it can be repeated after an error. It returns when the members have saved the result.
//
// The error is a [backup.FileError] or a [backup.Conflict] if the backup is refused.
func (c *Cluster) RestoreBackup(ctx context.Context, from io.Reader, target backup.Target) (backup.Report, error) {
	file, err := backup.NewReader(from)
	if err != nil {
		return backup.Report{}, err
	}
	r := restoreRun{Cluster: c, file: file, merges: target.Confirm != ""}
	r.report = backup.Report{ID: file.Head.ID, Created: file.Head.Created, Restored: r.merges}
	if err := r.checkHead(ctx, target); err != nil {
		return backup.Report{}, err
	}
	if err := r.restoreFrames(ctx, target.Progress); err != nil {
		return backup.Report{}, err
	}
	if more := r.unfinished - maxUnfinished; more > 0 {
		r.report.Incomplete = append(r.report.Incomplete, fmt.Sprintf("the same goes for %s", english.Plural(int64(more), "further move")))
	}
	for _, cause := range file.End.Incomplete {
		r.report.Incomplete = append(r.report.Incomplete, "when the backup was written, "+cause)
	}
	if r.apart > 0 {
		r.report.AddWarning(fmt.Sprintf("the backup and this cluster have chosen different periods for %s. Only the units of the earlier choice count",
			english.Plural(int64(r.apart), "counter")))
	}
	if r.merges {
		r.save(ctx)
	}
	return r.report, nil
}

// restoreRun is a restore, or the check before it.
type restoreRun struct {
	*Cluster
	file   *backup.Reader
	merges bool // false: it changes nothing
	note   string
	report backup.Report

	apart      int // see backup.Joined
	unfinished int
}

// maxUnfinished is the number of unfinished moves that a report names. A command reads only so much.
const maxUnfinished = 1000

func (r *restoreRun) checkHead(ctx context.Context, target backup.Target) error {
	head, origin := r.file.Head, r.origin()
	switch {
	case head.HashKey != origin.HashKey:
		return backup.Conflict("the backup's keys are hashed with another hash key; start the nodes with the hash-key of the old --secret-file")
	case head.RingFormat != origin.Format || head.Partitions != origin.Partitions:
		return backup.Conflict(fmt.Sprintf("the backup has %d partitions of ring format %d, and this cluster has %d of format %d",
			head.Partitions, head.RingFormat, origin.Partitions, origin.Format))
	case r.merges && head.ID != target.Confirm:
		return backup.Conflict("confirm is not the ID of this backup; check the backup first, and send the id of that answer")
	}
	if err := r.Features().Check(ctx, features.Backups); err != nil {
		return backup.Conflict(err.Error())
	}
	if head.Policy != target.Policy {
		r.report.AddWarning("the backup was written under another policy. A count applies only to a bucket with the same name, kind and key")
	}
	return nil
}

func (r *restoreRun) restoreFrames(ctx context.Context, progress backup.Progress) error {
	r.report.Of(contentBuckets)
	r.report.Of(contentBlocks)
	for _, t := range records.Tables() {
		r.report.Of(t.String())
	}
	var pacer fair.Pacer
	for {
		pacer.Rest() // it counts the waits for other nodes as work, so it paces those too
		kind, frame, err := r.file.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
		case kind == backup.TextFrame:
			err = r.restoreText(ctx, frame)
		case kind == backup.RecordsFrame:
			err = r.restoreRecords(ctx, frame)
		default:
			err = r.restorePartition(ctx, frame)
		}
		if err != nil {
			return err
		}
		if progress != nil {
			progress.Advance()
		}
	}
}

// restoreText restores blocks, calendars and former windows.
func (r *restoreRun) restoreText(ctx context.Context, frame []byte) error {
	saved, text, ok := cutClock(frame)
	size, n := binary.Uvarint(text)
	if !ok || n <= 0 || size > uint64(len(text)-n) {
		return r.file.Damaged()
	}
	now := r.loadingClock()
	passed, _ := now.Since(saved)
	_, entries, err := blocks.Decode(string(text[n:][:size]), now.Deciding-int64(passed))
	if err != nil {
		return r.file.Damaged()
	}
	r.note = string(text[n:][size:])
	for line := range strings.Lines(r.askLimiter(ctx, backup.SubjectCheckNote, r.note)) {
		r.report.AddWarning(strings.TrimSuffix(line, "\n"))
	}
	news := r.newBlocks(entries, now.Deciding)
	if !r.merges {
		return nil
	}
	r.blocks.Restore(news, now.Deciding)
	r.spreadBlocks(ctx, news...)
	r.askLimiter(ctx, backup.SubjectMergeNote, r.note)
	for _, p := range r.members.Load().living() {
		if p.has(features.Backups) {
			_, _ = r.queryPatiently(ctx, p, backup.SubjectMergeNote, r.note) // save repeats it, and reports errors
		}
	}
	return nil
}

// askLimiter returns the answer of this node's limiter about a subject, or "" without a limiter.
func (c *Cluster) askLimiter(ctx context.Context, subject, text string) (answer string) {
	if handle := c.subjects[subject]; handle != nil {
		answer, _ = handle(ctx, text) // it reads the text as far as that is valid
	}
	return answer
}

// newBlocks returns the entries that the cluster lacks. It leaves out blocks that would displace the cluster's own.
func (r *restoreRun) newBlocks(entries []blocks.Entry, at int64) (news []blocks.Entry) {
	known := make(map[uint64]blocks.Entry)
	for _, e := range r.blocks.Entries() {
		known[e.Caller] = e
	}
	outcome := r.report.Of(contentBlocks)
	room, excess := blocks.MaxEntries-len(r.Blocks()), 0
	for _, e := range entries {
		own := known[e.Caller]
		isNews, blocked, wasBlocked := e.Change.At > own.Change.At, e.Until > at, own.Until > at
		switch {
		case isNews && wasBlocked:
			outcome.Merged++
		case isNews && blocked && room <= 0:
			excess++
			continue
		case isNews && blocked:
			outcome.Merged++
			room--
		case e.Until == 0: // it was lifted
		case !blocked:
			outcome.Expired++
		case e.Change.At == own.Change.At:
			outcome.Present++
		default:
			outcome.Newer++
		}
		if isNews {
			news = append(news, e)
		}
	}
	if excess > 0 {
		r.report.Incomplete = append(r.report.Incomplete, fmt.Sprintf("no capacity for %s, because at most %s callers can be blocked",
			english.Plural(int64(excess), "block"), english.Number(blocks.MaxEntries)))
	}
	return news
}

func (r *restoreRun) restoreRecords(ctx context.Context, chunk []byte) error {
	entries, err := records.Split(string(chunk))
	if err != nil {
		return r.file.Damaged()
	}
	news := entries[:0]
	for _, e := range entries {
		table, standing := r.Records().Compare(e)
		switch outcome := r.report.Of(table.String()); standing {
		case records.Adds, records.Changes:
			outcome.Merged++
		case records.Present:
			outcome.Present++
		case records.Superseded:
			outcome.Newer++
		case records.Expired:
			outcome.Expired++
		}
		if standing != records.Present && standing != records.Superseded {
			news = append(news, e)
		}
	}
	if r.merges {
		r.mergeRecords(ctx, news)
		r.joinCounters(ctx, chunk)
	}
	return ctx.Err()
}

func (r *restoreRun) mergeRecords(ctx context.Context, news []records.Entry) {
	if len(news) == 0 {
		return
	}
	for i, e := range news {
		news[i] = e.Clone()
	}
	r.Records().Merge(news)
	for _, p := range r.members.Load().living() {
		if !r.peers.Silent(r.now(), p.node) {
			r.pushEntries(ctx, p, news) // a member that misses them pulls them
		}
	}
}

// joinCounters has the limiter move counts to the periods of restored names. It passes on all records, not only the
// new ones, because an earlier restore may have ended before its moves.
func (r *restoreRun) joinCounters(ctx context.Context, chunk []byte) {
	var joined backup.Joined
	_ = json.Unmarshal([]byte(r.askLimiter(ctx, backup.SubjectNewRecords, string(chunk))), &joined) // empty without a limiter
	r.apart += joined.Apart
	for _, cause := range joined.Unfinished {
		r.unfinished++
		if r.unfinished <= maxUnfinished {
			r.report.Incomplete = append(r.report.Incomplete, cause)
		}
	}
}

const errEntangled = backup.Conflict("the cluster has an earlier state of the backup's counts, and can no longer tell it from what it has " +
	"counted itself, so the sums would be wrong; restore the backup into a new cluster")

func (r *restoreRun) restorePartition(ctx context.Context, frame []byte) error {
	now := r.loadingClock()
	record, err := decodeArchive(frame, now)
	if err != nil {
		return r.file.Damaged()
	}
	op := byte(archiveCompare)
	if r.merges {
		op = archiveMerge
	}
	overlap, err := r.sendPartition(ctx, op, record.Partition, frame)
	if err != nil {
		return err
	}
	live, expired := record.History.Buckets(now.Deciding)
	outcome := r.report.Of(contentBuckets)
	outcome.Expired += expired
	switch overlap {
	case merge.Adds:
		outcome.Merged += live
	case merge.Covered:
		outcome.Present += live
	default:
		return errEntangled
	}
	return nil
}

// sendPartition sends a frame to the holder of its partition, and waits a while if there is none.
func (r *restoreRun) sendPartition(ctx context.Context, op byte, partition uint32, frame []byte) (merge.Overlap, error) {
	deadline := time.Now().Add(holderPatience)
	for {
		answer, err := r.askHolder(ctx, op, partition, frame)
		switch {
		case err != nil:
			return 0, backup.Conflict(fmt.Sprintf("partition %d of %d cannot be restored, because %v", partition, ring.Partitions, err))
		case answer != nil:
			return merge.Overlap(answer[0]), nil
		case time.Now().After(deadline):
			return 0, fmt.Errorf("no node that holds partition %d of %d has answered for %s; see weir status", partition, ring.Partitions, holderPatience)
		}
		if err := r.pause(ctx); err != nil {
			return 0, err
		}
	}
}
