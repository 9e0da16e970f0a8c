package ask

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"strings"

	"weir/internal/english"
	"weir/internal/storage/backupfile"
)

// Restore merges a backup into a cluster.
type Restore struct {
	File   string `arg:"" help:"File of weir backup, or - for standard input."`
	DryRun bool   `help:"Only check the file, and count what would change." env:"-"`
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Restore) Help() string {
	return `Adds what the cluster lacks from a file of weir backup, and never undoes a later change. The cluster needs the hash key of the old one. It may have any size, and may be counting already.

Examples:

	# Check a backup, and count what would change
	weir restore weir.backup --dry-run

	# Restore it
	weir restore weir.backup

Notes:

Exit status: 0, or 1 if the restore is incomplete, or 2 after an error.

The cluster checks the whole file before anything changes. Repeating a restore is harmless.

If a part could not be restored or saved, the command names it, and a repeat can finish it. It gives up when the node has made no progress for a minute, so a proxy in front of the admin port must pass on the interim status 102. In a node's pod, it keeps a backup from standard input in memory; restore a large one with the chart's job.

A cluster that has started from copies of the old cluster's snapshots may refuse the file, because the counts would not add up; restore into a new cluster then. Until they expire, restored counts take 16 more bytes each. A reset or refund in the new cluster may not apply to units that a later restore brings, so repeat it afterwards.

If the old cluster had chosen two periods for a customer, as in a split, a repeated restore can add up the units of both. If it has edited the calendar of a running period, a bucket without report goes on with the backup's count alone, so restore before you send traffic. After a recent edit of a window, the backup's units under the former window apply only to callers that the new cluster has not counted in that bucket.`
}

// Run checks and restores the backup, and reports whether that is complete. stderr gets the progress.
func (r *Restore) Run(stdout, stderr io.Writer) (complete bool, err error) {
	file, release, err := openTwice(r.File)
	if err != nil {
		return false, fileError(r.File, err)
	}
	defer release()
	if err := verifyBackup(fromStart(file)); err != nil {
		return false, fmt.Errorf("%s: %w", r.File, err)
	}
	report, err := r.upload(file, "Checking", nil, stderr)
	if err != nil {
		return false, fmt.Errorf("%w; nothing has changed", err)
	}
	if !r.DryRun {
		if report, err = r.upload(file, "Restoring", url.Values{"confirm": {report.ID}}, stderr); err != nil {
			return false, fmt.Errorf("%w; a part may be restored, and repeating the command is harmless", err)
		}
	}
	line, _ := json.Marshal(&report) // it cannot fail
	err = r.print(stdout, describeRestore(&report), printable(string(line))+"\n")
	printCauses(stderr, "restore", report.Warnings, report.Incomplete)
	return len(report.Incomplete) == 0, err
}

// verifyBackup reads a whole backup. Its error says what to do.
func verifyBackup(from io.Reader) error {
	_, _, err := backupfile.Verify(from, nil)
	if access, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%w; nothing has changed", access.Err)
	}
	switch {
	case errors.Is(err, backupfile.ErrVersion):
		return fmt.Errorf("%w; nothing has changed. Use the release that wrote it, for this command and for the nodes", err)
	case err != nil:
		return fmt.Errorf("%w; nothing has changed. Restore an intact copy, or else an earlier backup", err)
	}
	return nil
}

// upload sends the whole file to the node, and returns its report. doing begins each line of progress.
func (r *Restore) upload(file *io.SectionReader, doing string, query url.Values, stderr io.Writer) (report backupfile.Report, err error) {
	var sent int64
	shown := progress{to: stderr}
	body := watchedReader{fromStart(file), func(n int) {
		shown.show(func() string {
			return fmt.Sprintf("%s: %d%% of %s", doing, 100*sent/file.Size(), byteSize(file.Size()))
		})
		sent += int64(n)
	}}
	err = r.stream(r.sign("/v1/restore", query), body, func(answer io.Reader) error {
		if json.UnmarshalRead(io.LimitReader(answer, maxAnswer), &report) != nil || report.ID == "" {
			return errors.New("this is not the admin listener of a node")
		}
		return nil
	})
	return report, err
}

func fromStart(file *io.SectionReader) io.Reader { return io.NewSectionReader(file, 0, file.Size()) }

// openTwice opens a file so that it can be read more than once. It copies a pipe to a temporary file, or else to memory. The copy
// stops at the first damage, so that a wrong pipe can fill neither the disk nor the memory.
func openTwice(path string) (_ *io.SectionReader, release func(), err error) {
	in, closeIn := os.Stdin, func() {}
	if path != "-" {
		if in, err = os.Open(path); err != nil {
			return nil, nil, err
		}
		closeIn = func() { in.Close() }
	}
	if info, err := in.Stat(); err == nil && (info.Mode().IsRegular() || info.IsDir()) {
		return io.NewSectionReader(in, 0, info.Size()), closeIn, nil
	}
	defer closeIn()
	spool, err := os.CreateTemp("", "weir-restore-")
	if err != nil { // usual in a container
		file, err := holdInMemory(in)
		return file, func() {}, err
	}
	remove := removeAtExit(spool.Name())
	release = func() {
		spool.Close()
		remove()
	}
	if err := verifyBackup(io.TeeReader(in, spool)); err != nil {
		release()
		return nil, nil, err
	}
	size, err := spool.Seek(0, io.SeekCurrent)
	if err != nil {
		release()
		return nil, nil, err
	}
	return io.NewSectionReader(spool, 0, size), release, nil
}

func describeRestore(r *backupfile.Report) string {
	var text strings.Builder
	if r.Restored {
		fmt.Fprintf(&text, "Restored the backup of %s\n", minute(r.Created))
	} else {
		fmt.Fprintf(&text, "The backup of %s can be restored. Nothing has changed\n", minute(r.Created))
	}
	t := &table{numbers: []bool{false, true, true, true, true}}
	t.add("", "MERGED", "ALREADY HERE", "NEWER HERE", "EXPIRED")
	for _, o := range r.Contents {
		row := []string{printable(o.Kind)}
		for _, n := range []int{o.Merged, o.Present, o.Newer, o.Expired} {
			row = append(row, english.Number(int64(n)))
		}
		t.add(row...)
	}
	t.write(&text)
	return text.String()
}
