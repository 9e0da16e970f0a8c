package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestLargeChangeLogGetsAnEarlySnapshot(t *testing.T) {
	for _, c := range []struct {
		snapshot, log int
		fails         bool
		want          string
	}{
		{0, smallLog, false, "[30s]"},
		{0, smallLog + 1, false, "[1s 31s]"},
		{0, smallLog + 1, true, "[1s 31s]"},
		{smallLog, smallLog + 1, false, "[30s]"},
	} {
		path := filepath.Join(t.TempDir(), "snapshot")
		if err := errors.Join(os.WriteFile(path, make([]byte, c.snapshot), 0o600), os.WriteFile(path+".changes", make([]byte, c.log), 0o600)); err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var saves []time.Duration
			s := stubSnapshots(path, new([]string))
			s.write = func() error {
				saves = append(saves, time.Since(began))
				if c.fails {
					return errors.New("full")
				}
				return os.Truncate(path+".changes", 0)
			}
			s.start()
			time.Sleep(40 * time.Second)
			s.timer.stop()
			same(t, fmt.Sprint(c), fmt.Sprint(saves), c.want)
		})
	}
}
