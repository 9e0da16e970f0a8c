package history

import (
	"encoding/json/v2"
	"time"

	"weir/internal/records"
)

// Blocked identifies the caller behind the hash of a block. Its record expires with the block.
type Blocked struct {
	Account     string `json:"account,omitzero"`
	Credential  string `json:"credential,omitzero"`
	Application string `json:"application,omitzero"`
	Network     string `json:"network,omitzero"` // Network, such as 203.0.113.0/24, is set instead of Account.

	// VerifiedBy is the block's author, if that is the name of a token. The format of a block has no field for that.
	VerifiedBy string `json:"verified_by,omitzero"`
}

// Record returns the record that names a caller until its block ends.
func (b Blocked) Record(caller uint64, end time.Time) records.Record {
	value, _ := json.Marshal(b) // The strings come from JSON or from a request, so they are valid.
	return records.Record{Table: records.History, Key: newKey(kindBlocked, caller), Value: string(value), Expires: end}
}

// Unblocked returns the record that drops the name of a caller.
func Unblocked(caller uint64) records.Record { return drop(newKey(kindBlocked, caller)) }

// Blocked returns the name of a blocked caller. It is zero if the log has none.
func (l *Log) Blocked(caller uint64) (b Blocked) {
	if r, ok := l.set.Get(records.History, newKey(kindBlocked, caller)); ok {
		_ = json.Unmarshal([]byte(r.Value), &b) // After an error, the block shows only its hash.
	}
	return b
}
