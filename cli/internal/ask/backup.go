package ask

import (
	"bufio"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"weir/internal/english"
	"weir/internal/storage/atomicfile"
	"weir/internal/storage/backupfile"
)

// Backup writes the state of a cluster to a file.
type Backup struct {
	File string `arg:"" help:"File to write, or - for standard output."`
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Backup) Help() string {
	return `Asks one node for the counts, blocks, calendars and records of the whole cluster. weir restore reads the file.

Examples:

	# Back up the cluster
	weir backup weir.backup

	# In a daily job, keep the earlier backups
	weir backup weir-$(date -I).backup

Notes:

Exit status: 0, or 1 if the backup is incomplete, or 2 after an error.

The file appears only when it is whole. An incomplete backup never replaces a file: it is written to FILE.incomplete instead.

Before it replaces a backup, the command checks it as weir restore --dry-run does. If the cluster lacks some of it, the old file stays as FILE.DATE.kept. There are at most three such files: a fourth replaces the smallest.

A backup is incomplete if it may lack names, overrides or blocks of a living node, while counts are lost, or if a partition finds no holder within ten seconds. The command gives up when the node has made no progress for a minute, or for a longer --timeout.`
}

// backupFile describes a backup. It is the output with --json.
type backupFile struct {
	File string `json:"file"`
	Size int64  `json:"size"`
	ID   string `json:"id"`
	backupfile.End
}

// Run writes the backup, and reports whether it is complete. stderr gets the progress.
func (b *Backup) Run(stdout, stderr io.Writer) (complete bool, err error) {
	var w backupFile
	if b.File == "-" {
		w, err = b.download(stdout, stderr)
		stdout = stderr
	} else {
		w, err = b.replaceFile(stderr)
	}
	if err != nil {
		return false, err
	}
	line, _ := json.Marshal(&w) // it cannot fail
	err = b.print(stdout, w.describe(), printable(string(line))+"\n")
	printCauses(stderr, "backup", w.Warnings, w.Incomplete)
	return len(w.Incomplete) == 0, err
}

// download copies a backup, and verifies it on the way.
func (b *Backup) download(to, stderr io.Writer) (backupFile, error) {
	w := backupFile{File: b.File}
	out, shown := bufio.NewWriterSize(to, 256<<10), progress{to: stderr}
	err := b.stream(b.sign("/v1/backup", nil), nil, func(body io.Reader) error {
		counted := watchedReader{body, func(n int) { w.Size += int64(n) }}
		head, end, err := backupfile.Verify(io.TeeReader(counted, out), func(partitions, of int) {
			shown.show(func() string {
				return fmt.Sprintf("Writing: %d of %d partitions, %s", partitions, of, byteSize(w.Size))
			})
		})
		w.ID, w.End = head.ID, end
		return err
	})
	if failed := out.Flush(); failed != nil { // Flush returns the error of an earlier write, which has ended the stream.
		return w, fileError(b.File, failed)
	}
	return w, err
}

// replaceFile downloads a backup to a temporary file, and then renames that to b.File. An incomplete backup never replaces
// b.File: if that exists, the backup goes to FILE.incomplete instead.
func (b *Backup) replaceFile(stderr io.Writer) (backupFile, error) {
	old, err := os.Stat(b.File)
	exists := err == nil
	if exists && !old.Mode().IsRegular() {
		return backupFile{}, fmt.Errorf("%s is not a regular file; name one, or - for standard output", b.File)
	}
	path, err := atomicfile.FollowLinks(b.File)
	if err != nil {
		return backupFile{}, fileError(b.File, err)
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.tmp")
	if err != nil {
		return backupFile{}, fileError(b.File, err)
	}
	defer removeAtExit(f.Name())()
	defer f.Close()
	w, err := b.download(f, stderr)
	if err != nil {
		return w, err
	}
	if exists && len(w.Incomplete) > 0 {
		w.File += ".incomplete"
		// This copies, because b.File may be a link to another file system.
		_, err = atomicfile.Replace(w.File, func(to *os.File) error {
			_, err := io.Copy(to, io.NewSectionReader(f, 0, w.Size))
			return err
		})
	} else {
		err = b.commit(f, path, &w, stderr)
	}
	if err != nil {
		return w, fileError(w.File, err)
	}
	w.Warnings = append(w.Warnings, remindOfKept(path)...)
	return w, nil
}

// commit renames the temporary file to path. Before that, it keeps the old file there under another name if it is still needed.
func (b *Backup) commit(f *os.File, path string, w *backupFile, stderr io.Writer) error {
	warnings, err := b.keepIfLost(path, stderr)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	w.Warnings = append(w.Warnings, warnings...)
	_, err = atomicfile.Commit(f, path)
	return err
}

// fileError returns an error that names the operator's file in place of a temporary one.
func fileError(name string, err error) error {
	if access, ok := errors.AsType[*fs.PathError](err); ok {
		err = access.Err
	}
	return fmt.Errorf("%s: %w", name, err)
}

func (w *backupFile) describe() string {
	var contents []string
	for _, c := range w.Contents {
		contents = append(contents, printable(c.Kind)+": "+english.Number(int64(c.Count)))
	}
	name := w.File
	if name == "-" {
		name = "the backup"
	}
	return fmt.Sprintf("Wrote %s, %s\n%s\n", name, byteSize(w.Size), strings.Join(contents, ", "))
}
