package node

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/tests/kit/effort"
)

// take takes a unit of a bucket with capacity for one.
func take(t *testing.T, n *Node) (allowed bool) {
	t.Helper()
	rule, err := leaky.NewRule(leaky.Bucket, 1, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	check := leaky.Check{Partition: 7, Fingerprint: 7, Rule: rule, Cost: 1}
	take := txn.Round{Action: leaky.Take, OnUnreachable: txn.Allow}
	out := n.Cluster().NewStore().Decide(t.Context(), [][]leaky.Check{{check}}, take)
	return out[0].Results[0].Allowed
}

// With a damaged snapshot the node starts empty, reports it once and never overwrites it.
func TestSnapshotOutlivesTheNode(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "snapshot")
	run := func(what string, want bool) (log string) {
		t.Helper()
		var lines bytes.Buffer
		n, err := openAlone(t, Config{Snapshot: file, Log: slog.New(slog.NewTextHandler(&lines, nil))})
		if err != nil {
			t.Fatal(err)
		}
		same(t, what+": allowed", fmt.Sprint(take(t, n)), fmt.Sprint(want))
		same(t, what+": the last snapshot is missing", fmt.Sprint(n.Close(t.Context()) != nil), fmt.Sprint(what == "damaged snapshot"))
		return lines.String()
	}
	run("first start", true)
	if log := run("restart", false); !regexp.MustCompile(`"snapshot loaded".* passed=[0-9m]+(\.\d{1,3})?m?s\n`).MatchString(log) {
		t.Errorf("the log has no rounded age of the snapshot:\n%s", log)
	}
	saved, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	damaged := saved[:len(saved)-1]
	if err := os.WriteFile(file, damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	log := run("damaged snapshot", true)
	want := "cannot use its snapshot " + file + " (damaged snapshot: the last word is cut: unexpected EOF), " +
		"and saves nothing over it. If you have an intact copy of the snapshot, stop the node, put the copy there and start it " +
		"(to keep the changes since its start, restart one node at a time, " +
		"or on a single node run weir backup before and weir restore afterwards). " +
		"Otherwise move the file aside, which loses the counts and blocks that no other node or backup has; the node then saves again. " +
		"If no other node has them, restart it after that, and run weir restore with your last backup"
	if strings.Count(log, want) != 1 {
		t.Errorf("the log has not once %s:\n%s", want, log)
	}
	if kept, err := os.ReadFile(file); err != nil || !bytes.Equal(kept, damaged) {
		t.Errorf("the damaged file has changed (%v)", err)
	}
}

// The nodes that take over may die before this one is back.
func TestLeavingNodeSavesBucketsThatItHandsOver(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "snapshot")
	open := func(c Config) *Node {
		t.Helper()
		n, err := openAlone(t, c)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	leaver := open(Config{Snapshot: file, Replicas: 1})
	other := open(Config{Join: []string{leaver.Self().Gossip}, JoinTimeout: time.Hour, Replicas: 1})
	same(t, "first", fmt.Sprint(take(t, leaver)), "true")
	for _, n := range []*Node{leaver, other} {
		for r := n.Cluster().Replication(); r.Lag > 0 || r.Moving > 0 || r.Unreplicated > 0; r = n.Cluster().Replication() {
			time.Sleep(time.Millisecond) // until both have the bucket
		}
	}
	if err := leaver.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if err := other.Kill(); err != nil {
		t.Error(err)
	}
	same(t, "after the restart", fmt.Sprint(take(t, open(Config{Snapshot: file}))), "false")
}

// lateFront decides one more request while the node closes it.
type lateFront struct {
	noFront
	decide func()
}

func (*lateFront) Serve(l Listeners) { l.HTTP.Close(); l.Admin.Close() }

func (f *lateFront) Close(context.Context) error {
	f.decide()
	return nil
}

func TestLastNodeSavesDecisionsMadeWhileItStops(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "snapshot")
	front := new(lateFront)
	n, err := openAlone(t, Config{Snapshot: file, Front: func(*Node) Front { return front }})
	if err != nil {
		t.Fatal(err)
	}
	front.decide = sync.OnceFunc(func() { same(t, "while it stops", fmt.Sprint(take(t, n)), "true") })
	if err := n.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if n, err = openAlone(t, Config{Snapshot: file}); err != nil {
		t.Fatal(err)
	}
	same(t, "after the restart", fmt.Sprint(take(t, n)), "false")
}

// stubSnapshots saves to the disks in order, and then to a good one. It collects the faults.
func stubSnapshots(path string, reported *[]string, disks ...func() error) *snapshots {
	var last atomic.Pointer[time.Time] // of a save
	last.Store(new(time.Time))
	return &snapshots{
		path: path,
		write: func() error {
			if len(disks) > 0 {
				disk := disks[0]
				disks = disks[1:]
				if err := disk(); err != nil {
					return err
				}
			}
			now := time.Now()
			last.Store(&now)
			return nil
		},
		sketch: func() error { return nil },
		saved:  func() time.Time { return *last.Load() },
		fault:  func(text string) { *reported = append(*reported, text) },
		log:    slog.New(slog.DiscardHandler),
	}
}

// The clock of synctest begins at midnight.
func TestSnapshotThatCannotBeSavedIsAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const path = "/var/lib/weir/snapshot"
		full := func() error {
			return fmt.Errorf("cluster: snapshot: save %s: %w", path, &fs.PathError{Op: "write", Path: path + ".tmp", Err: syscall.ENOSPC})
		}
		good := func() error { return nil }
		slow := func() error { time.Sleep(45 * time.Second); return nil }
		var reported []string
		s := stubSnapshots(path, &reported, full, good, slow)
		s.start()
		time.Sleep(140 * time.Second)
		s.stop()
		const (
			begin = "cannot save its counts to /var/lib/weir/snapshot: "
			end   = ". If all nodes stop, later counts are lost. Fix the disk or free some space; the node tries again every 30s"
		)
		same(t, "faults", strings.Join(reported, "\n"), strings.Join([]string{
			begin + "no space left on device; nothing is saved yet" + end,
			"",
			begin + "the disk has not answered for 30s; the file holds the state of 2000-01-01 00:01:00 UTC" + end,
			"",
		}, "\n"))
	})
}

func TestNodeSavesAgainWhenTheUnusableFileIsGone(t *testing.T) {
	var reported []string
	s := stubSnapshots(filepath.Join(t.TempDir(), "snapshot"), &reported)
	s.unusable.Store(true)
	for _, step := range []struct {
		change func(string) error
		want   string
	}{
		{func(path string) error { return os.WriteFile(path, nil, 0o600) }, "0 saves"},
		{os.Remove, "1 saves"},
		{func(path string) error { return os.WriteFile(path, nil, 0o600) }, "2 saves"}, // its own
	} {
		if err := step.change(s.path); err != nil {
			t.Fatal(err)
		}
		if err := s.save(t.Context()); (err != nil) != (step.want == "0 saves") {
			t.Error(err)
		}
		same(t, "the node", fmt.Sprint(len(reported), " saves"), step.want)
	}
}

func TestStopKeepsTheSketchBesideAnUnusableFile(t *testing.T) {
	for path, want := range map[string]string{fileWith(t, "damaged"): "0", filepath.Join(t.TempDir(), "moved aside"): "1"} {
		s := stubSnapshots(path, new([]string))
		s.unusable.Store(true)
		s.last = func() error { return nil }
		saves := 0
		s.sketch = func() error { saves++; return nil }
		_ = s.saveLast(t.Context()).finish(t.Context()) // the unusable file is an error
		s.writing.Wait()
		same(t, "saves of estimates beside "+path, fmt.Sprint(saves), want)
	}
}
