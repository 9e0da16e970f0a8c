package recordsync

import (
	"testing"

	"weir/tests/kit/pin"
)

func TestQueriesAboutRecordsNeverChange(t *testing.T) {
	pin.Query(t, pushQuery, "records.push", "s", "disk")
	pin.Query(t, pullQuery, "records.pull", "\x03n1\x00b", "\x03")
	pin.Query(t, flushQuery, "records.flush", "", "")
	pin.Equal(t, "the first bytes of a push", [...]string{pushChunk, pushSync}, [...]string{"p", "s"})
	pin.Equal(t, "the answers to a push", [...]string{pushedToMemory, pushedToDisk, pushedBusy}, [...]string{"memory", "disk", "busy"})
	pin.Equal(t, "the flags of a pull", [...]int{flagCaughtUp, flagKeepsFile}, [...]int{1, 2})
}
