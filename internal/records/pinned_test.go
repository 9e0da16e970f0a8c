package records

import (
	"fmt"
	"hash/fnv"
	"testing"
	"time"

	"weir/tests/kit/pin"
)

// Nodes that disagree on the tree of digests would fetch the same records again every second, or none at all.
func TestMessagesOfAPullNeverChange(t *testing.T) {
	now := func() time.Time { return time.Unix(1_800_000_000, 0) }
	puller, peer := New(now, 7), New(now, 7)
	var batch []Record
	for i := 0; len(batch) < 100; i++ { // a pull compares the parts of a leaf only if that is large
		if key := fmt.Sprint(i); leafOf(Names, peer.hash(key)) == leafOf(Names, 5) {
			batch = append(batch, Record{Table: Names, Key: key, Value: "v"})
		}
	}
	entries, err := peer.Write(batch, 1)
	if err != nil {
		t.Fatal(err)
	}
	puller.Merge(entries[1:])

	var messages string
	_, err = puller.Pull(func(query string) (string, error) {
		answer, err := peer.Answer(query)
		hash := fnv.New32a()
		hash.Write([]byte(query + answer))
		messages += fmt.Sprintf("%c:%d:%d:%08x ", query[0], len(query), len(answer), hash.Sum32())
		return answer, err
	}, Names)
	if err != nil {
		t.Fatal(err)
	}
	pin.Equal(t, "the kind, sizes and hash of each exchange", messages,
		"b:9:1024:36a93de2 l:2:512:eac82d76 p:3:128:c26179d7 f:63:37:71793823 ")
}
