package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"weir/cluster/internal/membership"
	"weir/cluster/internal/merge"
	"weir/internal/english"
	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/records/blocks"
	"weir/internal/storage/backupfile"
	"weir/internal/storage/changelog"
	"weir/ring"
)

// Restore merges a stream of [Service.Write] into the cluster, or only checks it if target.Confirm is empty. It adds only what
// the cluster lacks, so it can be repeated after an error. It returns when the members have saved the result.
//
// The error is a [backupfile.FileError] or a [backupfile.Conflict] if the backup is refused.
func (s *Service) Restore(ctx context.Context, from io.Reader, target backupfile.Target) (backupfile.Report, error) {
	file, err := backupfile.NewReader(from)
	if err != nil {
		return backupfile.Report{}, err
	}
	r := restoreRun{Service: s, file: file, merges: target.Confirm != ""}
	r.report = backupfile.Report{ID: file.Head.ID, Created: file.Head.Created, Restored: r.merges}
	if err := r.checkHead(ctx, target); err != nil {
		return backupfile.Report{}, err
	}
	if r.merges {
		if err := s.takeTurn(ctx); err != nil {
			return backupfile.Report{}, err
		}
		defer s.endTurn()
	}
	if err := r.restoreFrames(ctx, target.Progress); err != nil {
		return backupfile.Report{}, err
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
	*Service
	file   *backupfile.Reader
	merges bool // merges is false if the run only checks the backup, and changes nothing.
	// note has the limiter's calendars and former windows from the backup, once its text frame has been read. Every member merges
	// and saves it.
	note string
	// report collects what was merged or skipped, and the warnings, for the operator.
	report backupfile.Report

	// apart is the number of counters for which the backup and this cluster have chosen different periods, as
	// [Limiter.JoinCounters] reports them. Their units do not add up, so the report warns of them.
	apart int
	// unfinished is the number of counts that could not be moved to the period of their restored customer. The report names only
	// the first maxUnfinished.
	unfinished int
}

// maxUnfinished is the number of failed moves that a report names, because the command reads only a limited answer.
const maxUnfinished = 1000

func (r *restoreRun) checkHead(ctx context.Context, target backupfile.Target) error {
	head, origin := r.file.Head, r.local.Origin
	switch {
	case head.HashKey != origin.HashKey:
		return refuseHashKey(head.HashKey)
	case head.RingFormat != origin.Format || head.Partitions != origin.Partitions:
		return backupfile.Conflict(fmt.Sprintf("the backup has %d partitions of ring format %d, and this cluster has %d of format %d",
			head.Partitions, head.RingFormat, origin.Partitions, origin.Format))
	case r.merges && head.ID != target.Confirm:
		return backupfile.Conflict("confirm is not the ID of this backup; check the backup first, and send the id of that answer")
	}
	r.members.AwaitGreetings(ctx)
	if head.Policy != target.Policy {
		r.report.AddWarning("the backup was written under another policy. A count applies only to a bucket with the same name, kind and key")
	}
	return nil
}

// refuseHashKey returns the error for a backup that was written under another hash key, whose digest is keyDigest.
func refuseHashKey(keyDigest uint64) error {
	const warning = "Do not change the hash-key of a cluster whose counts matter, because it would lose them"
	if errors.Is(changelog.HashKeyError(keyDigest), changelog.ErrNoSecret) {
		return backupfile.Conflict("the backup was written without a secret. " +
			"Restore it into a new cluster whose --secret-file has a hash-key of 32 zeroes. " + warning)
	}
	return backupfile.Conflict("the backup's keys are hashed with another hash key. " +
		"Restore it into a new cluster that has the old --secret-file. " + warning)
}

func (r *restoreRun) restoreFrames(ctx context.Context, progress backupfile.Progress) error {
	r.report.Of(contentCounts)
	r.report.Of(contentBlocks)
	for _, t := range records.Tables() {
		r.report.Of(t.String())
	}
	var pacer fair.Pacer
	for {
		pacer.Rest() // The pacer counts the waits for other nodes as work, so it paces those nodes too.
		kind, frame, err := r.file.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
		case kind == backupfile.TextFrame:
			err = r.restoreText(ctx, frame)
		case kind == backupfile.RecordsFrame:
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
	now := r.local.LoadingClock()
	entries, note, err := membership.ParseText(string(text), saved, now)
	if !ok || err != nil {
		return r.file.Damaged()
	}
	r.note = note
	for _, warning := range r.limiter.CheckNote(ctx, note) {
		r.report.AddWarning(warning)
	}
	news := r.newBlocks(entries, now.Deciding)
	if !r.merges {
		return nil
	}
	r.local.Blocks.Restore(news, now.Deciding)
	r.node.SpreadBlocks(ctx, news...) // A member that misses them gets them with its next exchange.
	r.limiter.MergeNote(r.note)
	for _, p := range membership.Living(r.members) {
		if p.Greeted() {
			// save repeats this query, and reports its errors.
			_, _ = mergeNoteQuery.Ask(ctx, membership.Patiently(p), r.note)
		}
	}
	return nil
}

// newBlocks returns the entries that the cluster lacks, and counts all entries in the report. It leaves out blocks that would
// displace the cluster's own.
func (r *restoreRun) newBlocks(entries []blocks.Entry, at int64) (news []blocks.Entry) {
	known := make(map[uint64]blocks.Entry)
	for _, e := range r.local.Blocks.Entries() {
		known[e.Caller] = e
	}
	outcome := r.report.Of(contentBlocks)
	room, excess := blocks.MaxEntries-r.blocked(), 0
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
		case e.Until == 0: // The entry is an unblock, which the report leaves out.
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
		table, standing := r.records.Set().Compare(e)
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
		err = r.joinCounters(ctx, chunk)
	}
	return cmp.Or(err, ctx.Err())
}

// mergeRecords merges records into this node's set, and pushes them to the other members.
func (r *restoreRun) mergeRecords(ctx context.Context, news []records.Entry) {
	if len(news) == 0 {
		return
	}
	for i, e := range news {
		news[i] = e.Clone()
	}
	r.records.Set().Merge(news)
	for _, p := range membership.Living(r.members) {
		if !p.Silent() {
			r.records.Push(ctx, p, news) // A member that misses them pulls them later.
		}
	}
}

// joinCounters has the limiter move counts to the periods of restored names. It passes on all records, not only the
// new ones, because an earlier restore may have ended before its moves.
func (r *restoreRun) joinCounters(ctx context.Context, chunk []byte) error {
	apart, unfinished, err := r.limiter.JoinCounters(ctx, string(chunk))
	r.apart += apart
	for _, cause := range unfinished {
		r.unfinished++
		if r.unfinished <= maxUnfinished {
			r.report.Incomplete = append(r.report.Incomplete, cause)
		}
	}
	return err
}

const errEntangled = backupfile.Conflict("the cluster has an earlier state of the backup's counts, and can no longer tell it from what it has " +
	"counted itself, so the sums would be wrong; restore the backup into a new cluster")

func (r *restoreRun) restorePartition(ctx context.Context, frame []byte) error {
	now := r.local.LoadingClock()
	delta, err := decodePartition(frame, now)
	if err != nil {
		return r.file.Damaged()
	}
	op := byte(opCompare)
	if r.merges {
		op = opMerge
	}
	overlap, err := r.sendPartition(ctx, op, delta.Partition, frame)
	if err != nil {
		return err
	}
	live, expired := delta.Lineage.CountWords(now.Deciding)
	outcome := r.report.Of(contentCounts)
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
			return 0, backupfile.Conflict(fmt.Sprintf("partition %d of %d cannot be restored, because %v", partition, ring.Partitions, err))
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
