package rpc

import (
	"crypto/hmac"
	"crypto/sha256"
	"slices"
	"sync/atomic"
)

// Key is a key of the secret that the nodes of a cluster share.
type Key [32]byte

// Keyring holds the keys by which nodes recognize each other. Keys can be rotated while nodes run, and open connections stay
// open.
type Keyring struct{ keys atomic.Pointer[[]Key] }

// NewKeyring returns a keyring with the keys, see [Keyring.Set].
func NewKeyring(keys []Key) *Keyring {
	r := new(Keyring)
	r.Set(keys)
	return r
}

// Set replaces the keys. This node proves that it knows the first one, and accepts a
// proof by any of them. There must be at least one.
func (r *Keyring) Set(keys []Key) {
	if len(keys) == 0 {
		panic("rpc: a keyring without keys")
	}
	keys = slices.Clone(keys)
	r.keys.Store(&keys)
}

// all returns the keys. Without a secret, the only key is zero.
func (r *Keyring) all() []Key {
	if r == nil {
		return make([]Key, 1)
	}
	return *r.keys.Load()
}

const nonceSize = 32

// nonces are the random numbers of one connection, one of each end. Because a proof
// depends on both, it is worthless on any other connection.
type nonces struct{ client, server [nonceSize]byte }

// These labels say which end a proof is for, so that the client's proof cannot be used as the server's.
const (
	ofClient = "weir rpc client"
	ofServer = "weir rpc server"
)

// prove returns the HMAC by which an end of the connection proves that it knows the key.
func (k *Key) prove(end string, n *nonces) string {
	h := hmac.New(sha256.New, k[:])
	h.Write([]byte(end))
	h.Write(n.client[:])
	h.Write(n.server[:])
	return string(h.Sum(nil))
}

// accepts reports whether the proof was made with any of the keys.
func (r *Keyring) accepts(proof, end string, n *nonces) bool {
	ok := false
	for _, key := range r.all() {
		ok = hmac.Equal([]byte(proof), []byte(key.prove(end, n))) || ok
	}
	return ok
}
