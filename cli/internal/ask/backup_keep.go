package ask

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/english"
	"weir/internal/records"
	"weir/internal/storage/backupfile"
)

// After the loss of all disks, the last backup is the only copy, and a scheduled job would replace it. So this file keeps an old
// backup that has something which the cluster has lost. The number of counts cannot show a loss: rate limits expire, and the same
// customers fill a new cluster.

const (
	maxKept    = 3
	keptLayout = "2006-01-02T150405Z.kept" // keptLayout is the suffix of a kept file, after its name and a dot.
)

// keepIfLost renames the backup at path if a restore of it would change the cluster, or if that is unknown. It returns warnings.
func (b *Backup) keepIfLost(path string, stderr io.Writer) (warnings []string, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	cause, err := b.causeToKeep(io.NewSectionReader(f, 0, info.Size()), stderr)
	if err != nil || cause == "" {
		return nil, err
	}
	earlier := keptBeside(path)
	name := keptName(path, info.ModTime())
	if err := os.Rename(path, name); err != nil {
		return nil, err
	}
	return append(dropSmallest(earlier), fmt.Sprintf("the previous backup is kept, because %s", cause)), nil
}

// causeToKeep returns why an old backup must be kept. It returns "" if the file is not an intact backup, or if the cluster has
// everything in it that has not expired.
func (b *Backup) causeToKeep(file *io.SectionReader, stderr io.Writer) (string, error) {
	_, end, err := backupfile.Verify(fromStart(file), nil)
	if errors.Is(err, backupfile.ErrVersion) {
		return "a later release has written it", nil
	}
	if _, isUseless := errors.AsType[backupfile.FileError](err); isUseless {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	if !slices.ContainsFunc(end.Contents, func(c backupfile.Content) bool { return c.Count > 0 }) {
		return "", nil
	}
	restore := Restore{Author: b.Author, AdminPort: b.AdminPort}
	report, err := restore.upload(file, "Checking", nil, stderr)
	if err != nil {
		return fmt.Sprintf("the cluster cannot compare it with what it has: %v", err), nil
	}
	var lost []string
	for _, o := range report.Contents {
		if isLoss(o) {
			lost = append(lost, o.Kind+": "+english.Number(int64(o.Merged)))
		}
	}
	if lost == nil {
		return "", nil
	}
	return "it has what the cluster lacks (" + strings.Join(lost, ", ") + ")", nil
}

// isLoss reports whether the outcome of a dry run shows that the cluster has lost something. Missing parts of the history do not
// count while others are present, because the cluster trims its history by itself, and leaves no marker.
func isLoss(o backupfile.Outcome) bool {
	isTrimmed := o.Kind == records.History.String() && o.Present > 0
	return o.Merged > 0 && !isTrimmed
}

// keptName returns an unused name for a kept backup, with the time at which it was written.
func keptName(path string, written time.Time) string {
	for ; ; written = written.Add(time.Second) {
		name := path + "." + written.UTC().Format(keptLayout)
		if _, err := os.Lstat(name); err != nil {
			return name
		}
	}
}

// keptFile is a backup that keepIfLost has renamed.
type keptFile struct {
	path string
	size int64
}

// keptBeside returns the kept backups of a path, the oldest first.
func keptBeside(path string) (kept []keptFile) {
	entries, _ := os.ReadDir(filepath.Dir(path)) // If the directory cannot be listed, no file is removed.
	for _, entry := range entries {
		suffix, hasName := strings.CutPrefix(entry.Name(), filepath.Base(path)+".")
		if _, err := time.Parse(keptLayout, suffix); !hasName || err != nil {
			continue
		}
		if info, err := entry.Info(); err == nil {
			kept = append(kept, keptFile{path + "." + suffix, info.Size()})
		}
	}
	return kept
}

// dropSmallest removes the smallest kept files, until one more fits within maxKept. It does not go by age, because a cluster that
// keeps losing its little state would then push the good backup out.
func dropSmallest(kept []keptFile) (warnings []string) {
	slices.SortStableFunc(kept, func(a, b keptFile) int { return cmp.Compare(a.size, b.size) })
	for _, file := range kept[:max(len(kept)+1-maxKept, 0)] {
		if err := os.Remove(file.path); err == nil {
			warnings = append(warnings, fmt.Sprintf("%s is removed, because only %d backups are kept", file.path, maxKept))
		} else if !errors.Is(err, fs.ErrNotExist) {
			warnings = append(warnings, err.Error())
		}
	}
	return warnings
}

// remindOfKept returns a warning for each kept backup. Every run warns, because the output of the run that kept them may be gone.
func remindOfKept(path string) (warnings []string) {
	for _, file := range keptBeside(path) {
		warnings = append(warnings, file.path+" is from before a loss; restore it if you have not, and then remove it")
	}
	return warnings
}
