package recordfile

import (
	"fmt"
	"os"
	"time"

	"weir/internal/records"
)

// Merge adds the records of another file to the file at path. Neither may be open. A damaged file is kept with
// [DamagedSuffix].
func Merge(path, other string, now func() time.Time) error {
	set := records.New(now, 0) // Only digests depend on the hash key, so any key will do.
	to := &disk{path: path, set: set, fsync: (*os.File).Sync}
	from := &disk{path: other, set: set, fsync: (*os.File).Sync}
	for _, d := range []*disk{to, from} {
		if _, err := d.load(); err != nil {
			return fmt.Errorf("%s: %w", d.path, err)
		}
	}
	if from.damaged {
		if err := from.keepDamaged(); err != nil {
			return err
		}
	}
	return to.rewrite()
}
