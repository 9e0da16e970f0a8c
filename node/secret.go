package node

import (
	"bytes"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"weir/ring"
	"weir/rpc"
)

// secret authenticates the nodes of a cluster to each other.
type secret struct {
	hashKey [16]byte   // hashKey is the key of the hash that turns keys into fingerprints. It never changes.
	keys    [][32]byte // keys has at least one key. The node uses the first, and accepts all.
}

// NewSecret returns the text of a secret file with random keys. All nodes of a cluster
// need the same file.
func NewSecret() string {
	var hashKey [16]byte
	var key [32]byte
	rand.Read(hashKey[:]) // never fails
	rand.Read(key[:])
	return fmt.Sprintf("# All nodes of a cluster need this file. Anyone who has it can join.\nhash-key: %x\nkey: %x\n", hashKey, key)
}

// parseSecret parses a secret file. Errors name the line, and never quote it.
func parseSecret(data []byte) (*secret, error) {
	s := new(secret)
	hashKeys, number := 0, 0
	for line := range bytes.Lines(data) {
		number++
		text := strings.TrimSpace(string(line))
		if text == "" || text[0] == '#' {
			continue
		}
		name, value, _ := strings.Cut(text, ":")
		value = strings.TrimSpace(value)
		var into []byte
		switch name {
		case "hash-key":
			if hashKeys++; hashKeys > 1 {
				return nil, fmt.Errorf("line %d: a second hash-key", number)
			}
			into = s.hashKey[:]
		case "key":
			s.keys = append(s.keys, [32]byte{})
			into = s.keys[len(s.keys)-1][:]
		default:
			return nil, fmt.Errorf("line %d: write hash-key: or key: and a key, as weir secret new prints them", number)
		}
		if len(value) != hex.EncodedLen(len(into)) {
			return nil, fmt.Errorf("line %d: %s needs %d hexadecimal digits, not %d", number, name, hex.EncodedLen(len(into)), len(value))
		}
		if _, err := hex.Decode(into, []byte(value)); err != nil {
			return nil, fmt.Errorf("line %d: %s contains a character that is not a hexadecimal digit", number, name)
		}
	}
	if hashKeys == 0 {
		return nil, errors.New("the line with hash-key: is missing")
	}
	if len(s.keys) == 0 {
		return nil, errors.New("the line with key: is missing")
	}
	return s, nil
}

func (s *secret) gossipKeys() []ring.Key { return derive[ring.Key](s, "weir gossip 1") }
func (s *secret) rpcKeys() []rpc.Key     { return derive[rpc.Key](s, "weir rpc 1") }

// derive derives a key for one purpose from each key of the secret. The hash key is an input, so that nodes refuse each other if
// they would compute different fingerprints.
func derive[K ~[32]byte](s *secret, purpose string) (derived []K) {
	for _, key := range s.keys {
		out, err := hkdf.Key(sha256.New, key[:], s.hashKey[:], purpose, len(key))
		if err != nil {
			panic(err) // Only an excessive length causes an error.
		}
		derived = append(derived, K(out))
	}
	return derived
}
