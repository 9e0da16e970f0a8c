package history

import (
	"testing"
	"time"

	"weir/tests/kit/pin"
)

func TestRecordOfABlockedCallerNeverChanges(t *testing.T) {
	r := Blocked{Account: "a", Credential: "b", Application: "c", Network: "d", VerifiedBy: "e"}.Record(7, time.Time{})
	pin.Equal(t, "the key", r.Key, "weir history\x00b\x00\x00\x00\x00\x00\x00\x00\x07")
	pin.Equal(t, "the value", r.Value, `{"account":"a","credential":"b","application":"c","network":"d","verified_by":"e"}`)
}
