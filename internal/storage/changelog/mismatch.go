package changelog

import "errors"

// This file has the errors for a file that may be intact, but was written under another secret or by another release.
// Callers choose their advice by them.

// A [HashKeyError] wraps one of these errors.
var (
	ErrNoSecret = errors.New("it was written without a secret")
	ErrHashKey  = errors.New("its keys are hashed with another hash key")
)

// zeroKeyDigest is the digest, by policy.Keys.SecretID, of the hash key of zeroes, which a node without a secret has.
const zeroKeyDigest = 0x8940c1d68d603bc2

// HashKeyError is the error for a file that was written under another hash key than the node's. Its value is the digest of that
// key.
type HashKeyError uint64

func (e HashKeyError) Error() string { return e.Unwrap().Error() }

// Unwrap returns [ErrNoSecret] or [ErrHashKey].
func (e HashKeyError) Unwrap() error {
	if e == zeroKeyDigest {
		return ErrNoSecret
	}
	return ErrHashKey
}

// FormatError is the error for a file in a format that this release cannot read.
type FormatError string

func (f FormatError) Error() string { return string(f) }
