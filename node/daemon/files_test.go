package daemon

import (
	"fmt"
	"testing"
)

func TestConnectionsFitIntoFilesAndMemory(t *testing.T) {
	for _, c := range []struct {
		files int
		mib   int64
		want  string
	}{
		{1 << 20, 0, "16384 16384"},
		{1 << 20, 1024, "16384 16384"},
		{1 << 20, 512, "16384 8192"},
		{1 << 20, 256, "8192 4096"},
		{1024, 256, "320 320"},
	} {
		if got := fmt.Sprint(connectionsOfFronts(c.files, c.mib<<20, true)); got != c.want {
			t.Errorf("%d files and %d MiB: got %s, want %s", c.files, c.mib, got, c.want)
		}
	}
}
