package cli

import (
	"runtime/debug"
	"testing"
)

func TestBallast(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, tt := range []struct {
		gogc             string
		available, limit int64 // MiB
		want             int
	}{
		{"", 256, 256, 16},
		{"", 255, 1024, 0},
		{"", 1024, 255, 0},
		{"", 0, 1024, 0}, // unknown
		{"100", 1024, 1024, 0},
	} {
		t.Setenv("GOGC", tt.gogc)
		debug.SetMemoryLimit(tt.limit << 20)
		if got := len(newBallast(tt.available<<20)) >> 20; got != tt.want {
			t.Errorf("%+v: got %d MiB", tt, got)
		}
	}
}
