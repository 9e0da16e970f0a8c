package history

import (
	"encoding/json/v2"
	"time"

	"weir/internal/records"
)

// Blocked is the caller behind the hash of a block. Its record ends with the block.
type Blocked struct {
	Account     string `json:"account,omitzero"`
	Credential  string `json:"credential,omitzero"`
	Application string `json:"application,omitzero"`
	Network     string `json:"network,omitzero"` // instead of an account, such as 203.0.113.0/24

	// VerifiedBy is the block's author, if that is the name of a token. The block itself has no room to say so.
	VerifiedBy string `json:"verified_by,omitzero"`
}

// Record returns the record that names a caller until its block ends.
func (b Blocked) Record(caller uint64, end time.Time) records.Record {
	value, _ := json.Marshal(b) // it has come from JSON, or from a request
	return records.Record{Table: records.History, Key: newKey(kindBlocked, caller), Value: string(value), Expires: end}
}

// Unblocked returns the record that drops the name of a caller.
func Unblocked(caller uint64) records.Record { return drop(newKey(kindBlocked, caller)) }

// Blocked returns the name of a blocked caller. It is zero if the log has none.
func (l *Log) Blocked(caller uint64) (b Blocked) {
	if r, ok := l.set.Get(records.History, newKey(kindBlocked, caller)); ok {
		_ = json.Unmarshal([]byte(r.Value), &b) // the block then shows its hash
	}
	return b
}
