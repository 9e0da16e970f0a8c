package node

import (
	"testing"

	"weir/tests/kit/pin"
)

func TestKeysOfASecretNeverChange(t *testing.T) {
	s := secret{hashKey: [16]byte{1}, keys: [][32]byte{{2}}}
	pin.Bytes(t, "the key for gossip", s.gossipKeys()[0][:], "346c2df8898867cc588751cfa50833759966ece05c9b77d91557a9245b0a443a")
	pin.Bytes(t, "the key for rpc", s.rpcKeys()[0][:], "0f261405318eef3b6611f19ffef7bd20f789139672636b4e7c02e12324886412")
}

func TestNoteAndQueryNeverChange(t *testing.T) {
	const encoded = "note\x00\x00\x00\x00\x00\x00\x01\x02\xfe\x00records\xff"
	pin.Equal(t, "the note of a snapshot with records", snapshotNote{"note", true, 258}.encode(), encoded)
	pin.Equal(t, "its content", decodeNote(encoded), snapshotNote{"note", true, 258})
	pin.Equal(t, "that of release 0.22", decodeNote("noterecords\xff"), snapshotNote{"note", true, 0})
	pin.Query(t, adoptQuery, "webhooks.adopt", `[{"id":"evt_1","body":"e30=","since":"2027-01-08T12:00:00Z"}]`, "")
	pin.JSON[savedNotices](t, `{"version":1,"notices":[{"id":"evt_1","body":"e30=","since":"2027-01-08T12:00:00Z"}]}`)
}
