package cluster

import (
	"context"
	"time"

	"weir/cluster/internal/pieces"
	"weir/internal/query"
	"weir/rpc"
)

// What this package and those under internal/ show to other nodes.
const (
	subjectStatus = "status"
	subjectPush   = "records.push"
	subjectPull   = "records.pull"
	subjectBackup = "archive"
	subjectSave   = "restore.save"
	backupCompare = '?'

	pullEvery       = time.Second
	catchUpPatience = 3 * time.Second
	noteDelay       = 100 * time.Millisecond
	holderPatience  = 10 * time.Second
	maxNotes        = 1 << 16

	entangled = "the cluster has an earlier state of the backup's counts, and can no longer tell it from what it has " +
		"counted itself, so the sums would be wrong; restore the backup into a new cluster"
)

var errBackupQuery = &rpc.Error{Code: rpc.CodeInvalid, Text: "malformed query about a backup"}

func changeLogOf(path string) string { return path + ".changes" }

// askInPieces sends a long query to a handler.
func askInPieces(ctx context.Context, handle query.Handler, question []byte) ([]byte, error) {
	return pieces.Ask(func(piece string) (string, error) { return handle(ctx, piece) }, question)
}
