package backup

import (
	"testing"

	"weir/tests/kit/pin"
)

func TestQueriesAboutBackupsNeverChange(t *testing.T) {
	pin.Query(t, partitionQuery, "archive", "piece", "piece")
	pin.Query(t, mergeNoteQuery, "restore.merge-note", "note", "")
	pin.Query(t, saveQuery, "restore.save", "ID note", "busy")
	pin.Query(t, restoringQuery, "restore.running", "", "yes")
	pin.Equal(t, "the operations on a partition", string([]byte{opRead, opReadReplica, opCompare, opMerge}), "rc?m")
	pin.Equal(t, "saveBusy", saveBusy, "busy")
	pin.Equal(t, "isRestoring", isRestoring, "yes")
}
