package backupfile

import (
	"testing"

	"weir/tests/kit/pin"
)

func TestFramesOfABackupNeverChange(t *testing.T) {
	pin.JSON[Head](t, `{"id":"a","created":"2027-01-01T00:00:00Z","policy":"b","ring_format":1,"partitions":1021,"hash_key":"2"}`)
	pin.JSON[End](t, `{"contents":[{"kind":"buckets","count":1}],"incomplete":["a"],"warnings":["b"]}`)
	pin.Equal(t, "the size of the largest frame that a restore reads", MaxFrame, 268_435_456)
}
