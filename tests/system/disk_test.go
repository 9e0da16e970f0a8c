package system

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

func TestFullDiskKeepsWhatWasSaved(t *testing.T) {
	t.Parallel()
	needsRoot(t)
	dir := t.TempDir()
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", dir).CombinedOutput(); err != nil {
		t.Skip("needs the right to mount a file system\n" + string(out))
	}
	t.Cleanup(func() { _ = exec.Command("umount", "--lazy", dir).Run() })
	snapshot, filler := filepath.Join(dir, "snapshot"), filepath.Join(dir, "filler")
	const items = 6000
	f := newFleet(t, 0, "--snapshot", snapshot)
	start := func() { // without seeds
		d := nodetest.Run(t, nil, f.Net.Flags(1, f.Args...)...)
		d.AwaitReady()
		f.Show(1, d)
	}
	start()
	f.Leave(1)
	start()
	f.Spend(0, items, 1)
	spent, further := time.Now(), items
	eventually(t, "a later change is saved", func() bool {
		f.Spend(further, further+1, 1)
		further++
		_, metrics := f.Get(f.Net.At(1, 8081) + "/metrics")
		_, value, _ := strings.Cut(metrics, "\nweir_snapshot_last_save_timestamp_seconds ")
		var saved float64
		_, _ = fmt.Sscan(value, &saved)
		return saved > float64(spent.Unix()+1)
	})
	if err := os.WriteFile(filler, make([]byte, 2<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk: %v", err)
	}
	d := f.Hide(1)
	f.Signal(d, syscall.SIGTERM)
	if status := d.Wait(); status != 1 || !strings.Contains(d.Stderr.String(), "no space left on device") {
		t.Errorf("status %d, want 1 for a full disk:\n%s", status, d.Stderr.String())
	}
	start()
	f.Expect("after the restart", 0, items, fleetLimit-1)
}
