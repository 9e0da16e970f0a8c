package adminapi

import (
	"time"

	"weir/policy"
)

// CallerRef names a caller: as in a request for a decision, or by its hash. It is the request of POST /v1/unblock.
type CallerRef struct {
	Caller *policy.Caller `json:"caller"`
	Hash   string         `json:"caller_hash"`
	Params policy.Params  `json:"params"` // Params names a param's value instead of a caller.
}

// BlockRequest is the request of POST /v1/block.
type BlockRequest struct {
	CallerRef
	For    string `json:"for"` // For is the duration of the block, such as 1h.
	Reason string `json:"reason"`
	By     string `json:"by"`
}

// Block describes a block.
type Block struct {
	Caller     string    `json:"caller_hash"`
	RetryAfter float64   `json:"retry_after"` // RetryAfter is the seconds until the block ends.
	EndsAt     time.Time `json:"ends_at"`
	Reason     string    `json:"reason"`
	By         string    `json:"by"`                // By names the operator. It is empty if that is unknown.
	Verified   bool      `json:"verified,omitzero"` // Verified says that By is the name of a token.

	Params policy.Params `json:"params,omitzero"` // Params is set if the block is about a param's value.
}

// Blocked is the answer of POST /v1/block.
type Blocked struct {
	Block
	Written
}

func (b *Blocked) IsComplete() bool { return b.Caller != "" && !b.EndsAt.IsZero() }

// Unblocked is the answer of POST /v1/unblock.
type Unblocked struct {
	Caller string `json:"caller_hash"`
	Was    bool   `json:"was_blocked"`
	Written
}

func (u *Unblocked) IsComplete() bool { return u.Caller != "" }
