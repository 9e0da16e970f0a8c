package disk

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weir/cluster/internal/holder"
	"weir/cluster/internal/membership"
	"weir/internal/records/blocks"
	"weir/internal/storage/roster"
	"weir/tests/kit/testclock"
)

// slowNode has no counts, and takes a second for each partition.
type slowNode struct {
	Node
	clock *testclock.Clock
}

func (n slowNode) With(uint32, func(*holder.Partition)) { n.clock.Advance(time.Second) }

func (slowNode) MemberIDs() []uint32 { return nil }

func TestSavedIsWhenTheWriteBegan(t *testing.T) {
	clock := testclock.New()
	local := membership.Local{Clock: clock.Nanoseconds, Wall: clock.Now, Blocks: new(blocks.Set)}
	d := New(local, slowNode{clock: clock}, roster.New("n1"))
	d.KeepChangeLog(filepath.Join(t.TempDir(), "snapshot"))
	defer d.CloseChangeLog()

	began := clock.Now()
	if err := d.SaveNote("note"); err != nil {
		t.Fatal(err)
	}
	if saved := d.Saved(); !saved.Equal(began) {
		t.Errorf("Saved() = %v, want %v", saved, began)
	}
}

func TestClosedChangeLogStaysClosed(t *testing.T) {
	clock := testclock.New()
	local := membership.Local{Clock: clock.Nanoseconds, Wall: clock.Now, Blocks: new(blocks.Set)}
	d := New(local, slowNode{clock: clock}, roster.New("n1"))
	path := filepath.Join(t.TempDir(), "snapshot")
	saveAndClose := func(note string) []byte {
		d.KeepChangeLog(path)
		if err := cmp.Or(d.SaveNote(note), d.CloseChangeLog()); err != nil {
			t.Fatal(err)
		}
		content, _ := os.ReadFile(changeLogOf(path))
		return content
	}
	if !bytes.Equal(saveAndClose("in time"), saveAndClose("too late")) {
		t.Error("the closed file has changed")
	}
}
