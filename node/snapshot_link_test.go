package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/records"
	"weir/internal/storage/statefiles"
)

// linked is a snapshot that is a relative link into a volume. The link dangles at first.
type linked struct {
	t            *testing.T
	link, target string
}

func newLinked(t *testing.T) linked {
	t.Parallel()
	root := t.TempDir()
	l := linked{t, filepath.Join(root, "image", "snapshot"), filepath.Join(root, "volume", "state")}
	l.must(errors.Join(os.Mkdir(filepath.Dir(l.link), 0o700), os.Mkdir(filepath.Dir(l.target), 0o700), os.Symlink("../volume/state", l.link)))
	return l
}

func (l linked) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// crashAfterWrites runs a node that takes a unit and writes a record. Only its side files have them.
func (l linked) crashAfterWrites(path, key string) {
	l.t.Helper()
	n, err := openAlone(l.t, Config{Snapshot: path})
	l.must(err)
	take(l.t, n)
	_, err = n.cluster.RecordSync().Write(l.t.Context(), []records.Record{{Table: records.Names, Key: key, Value: "v", Expires: time.Now().Add(time.Hour)}})
	l.must(errors.Join(err, n.cluster.Disk().SaveChanges(), n.Kill()))
}

// expect starts a node by the link. It must have the unit and the records, and keep all files in the volume.
func (l linked) expect(keys string) {
	l.t.Helper()
	n, err := openAlone(l.t, Config{Snapshot: l.link})
	l.must(err)
	var found []string
	for r := range n.cluster.Records().All(records.Names) {
		found = append(found, r.Key)
	}
	slices.Sort(found)
	same(l.t, "records", strings.Join(found, " "), keys)
	same(l.t, "allowed", fmt.Sprint(take(l.t, n)), "false")
	l.must(n.Close(l.t.Context()))
	same(l.t, "beside the link", l.list(l.link), "[L snapshot]")
	same(l.t, "in the volume", l.list(l.target), "[- state - state.changes - state.lock - state.records]")
}

func (l linked) list(beside string) string {
	files, err := os.ReadDir(filepath.Dir(beside))
	l.must(err)
	return fmt.Sprint(files)
}

// leaveBesideLink puts the side files where release 0.9 wrote them.
func (l linked) leaveBesideLink() {
	for _, suffix := range []string{".changes", ".records", ".lock"} {
		l.must(os.Rename(l.target+suffix, l.link+suffix))
	}
}

func TestSnapshotFollowsDanglingLink(t *testing.T) {
	l := newLinked(t)
	l.crashAfterWrites(l.link, "a")
	l.expect("a")
}

func TestSideFilesMoveFromLinkToItsTarget(t *testing.T) {
	l := newLinked(t)
	l.crashAfterWrites(l.target, "a")
	l.leaveBesideLink()
	l.expect("a")
	l.expect("a")
}

// After a rollback, both places have side files.
func TestSideFilesAtLinkAndTargetCombine(t *testing.T) {
	l := newLinked(t)
	l.crashAfterWrites(l.target, "a")
	l.leaveBesideLink()
	earlier := filepath.Join(t.TempDir(), "state")
	l.crashAfterWrites(earlier, "b")
	l.must(os.Rename(earlier+".records", l.target+".records"))
	l.must(os.WriteFile(l.target+".changes", nil, 0o600))
	l.must(os.Chtimes(l.target+".changes", time.Time{}, time.Now().Add(-time.Hour)))
	l.expect("a b")
}

func TestOlderChangeLogBesideLinkReplacesNothing(t *testing.T) {
	l := newLinked(t)
	l.crashAfterWrites(l.target, "a")
	l.must(os.WriteFile(l.link+".changes", nil, 0o600))
	l.must(os.Chtimes(l.link+".changes", time.Time{}, time.Now().Add(-time.Hour)))
	n, err := openAlone(t, Config{Snapshot: l.link})
	l.must(err)
	same(t, "allowed", fmt.Sprint(take(t, n)), "false")
}

func TestLinkedSnapshotIsLockedInBothPlaces(t *testing.T) {
	l := newLinked(t)
	for _, path := range []string{l.link, l.target} { // release 0.9 locks the first
		lock, err := lockFiles(statefiles.Beside(path))
		l.must(err)
		_, err = openAlone(t, Config{Snapshot: l.link})
		if want := filepath.Base(path) + " is in use by another node"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the error is %v, want %s", err, want)
		}
		l.must(lock.Close())
	}
}

func TestLinkIntoMissingVolumeIsRefused(t *testing.T) {
	l := newLinked(t)
	l.must(os.Remove(filepath.Dir(l.target)))
	_, err := openAlone(t, Config{Snapshot: l.link})
	if want := "snapshot: cannot follow the link from " + l.link + " to ../volume/state: "; !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("the error is %v, want %s", err, want)
	}
}
