package snapshot_test

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"

	"weir/cluster/snapshot"
	"weir/leaky"
)

func TestAnnexComesBackAndIsNoWord(t *testing.T) {
	path := filepath.Join(t.TempDir(), "snapshot")
	var chunks [][]byte
	for size := range 42 {
		chunks = append(chunks, bytes.Repeat([]byte{byte(6 * size)}, size))
	}
	if _, err := snapshot.Save(path, origin, saved, "", words{{1, 1}: leaky.Word(t0 + hour)}.all(), slices.Values(chunks)); err != nil {
		t.Fatal(err)
	}
	info, trailer, err := snapshot.LoadWithTrailer(path, origin, saved, func(snapshot.Entry) {})
	if err != nil || info.Words != 1 || trailer.Saved != saved || !bytes.Equal(trailer.Data, slices.Concat(chunks...)) {
		t.Errorf("%d words, %+v, %v", info.Words, trailer, err)
	}
}
