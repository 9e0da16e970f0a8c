// Package pieces splits a query and its answer of any size into short queries, so that other messages on the connection are
// delayed only briefly.
//
// A query has a random ID, the size of the whole text and an offset, in 8 bytes each, and the piece at that
// offset. The answer to the last piece is the size of the whole answer, and its first piece. A query with the
// size 0 asks for the piece of the answer at the offset.
package pieces

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
)

const (
	pieceSize = 128 << 10
	headSize  = 24

	maxTransfers = 4 // maxTransfers bounds the transfers under way at one server. A further one replaces the oldest.
)

var errLost = errors.New("pieces: a piece is missing or malformed")

func head(id uint64, size, offset int) string {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, headSize), id)
	b = binary.BigEndian.AppendUint64(b, uint64(size))
	return string(binary.BigEndian.AppendUint64(b, uint64(offset)))
}

func number(text string) uint64 { return binary.BigEndian.Uint64([]byte(text[:8])) }

func piece(data []byte, offset int) string {
	return string(data[offset:min(offset+pieceSize, len(data))])
}

// Ask sends a text, which must not be empty, to a [Server], and returns its answer. query sends one short query.
func Ask(query func(text string) (string, error), text []byte) (answer []byte, err error) {
	id := rand.Uint64()
	var reply string
	for offset := 0; offset < len(text); offset += pieceSize {
		if reply, err = query(head(id, len(text), offset) + piece(text, offset)); err != nil {
			return nil, err
		}
	}
	if len(reply) < 8 {
		return nil, errLost
	}
	size := number(reply)
	for answer = []byte(reply[8:]); uint64(len(answer)) < size; answer = append(answer, reply...) {
		if reply, err = query(head(id, 0, len(answer))); err != nil {
			return nil, err
		}
		if reply == "" {
			return nil, errLost
		}
	}
	return answer, nil
}

// Server answers the queries of [Ask]. It is safe for concurrent use.
type Server struct {
	// Handle answers a text when all its pieces have arrived.
	Handle func(ctx context.Context, text []byte) ([]byte, error)
	// MaxText is the size of the longest text that the server accepts, in bytes.
	MaxText uint64

	mu        sync.Mutex // mu protects transfers.
	transfers []transfer // transfers has the unfinished transfers, the oldest first.
}

// transfer has the pieces of a text that have arrived so far, or a whole answer that the asking node is still fetching.
type transfer struct {
	id   uint64
	data []byte
}

// Answer answers one short query. It calls Handle when the last piece of a text arrives.
func (s *Server) Answer(ctx context.Context, query string) (string, error) {
	if len(query) < headSize {
		return "", errLost
	}
	id, size, offset := number(query), number(query[8:]), number(query[16:])
	data := s.take(id)
	if size == 0 {
		if offset >= uint64(len(data)) {
			return "", errLost
		}
		return s.send(id, data, int(offset)), nil
	}
	if size > s.MaxText || offset != uint64(len(data)) {
		return "", errLost
	}
	data = append(data, query[headSize:]...)
	if uint64(len(data)) < size {
		s.keep(id, data)
		return "", nil
	}
	answer, err := s.Handle(ctx, data)
	if err != nil {
		return "", err
	}
	return string(binary.BigEndian.AppendUint64(nil, uint64(len(answer)))) + s.send(id, answer, 0), nil
}

// send returns a piece of an answer, and keeps the answer if more follow.
func (s *Server) send(id uint64, answer []byte, offset int) string {
	if offset+pieceSize < len(answer) {
		s.keep(id, answer)
	}
	return piece(answer, offset)
}

func (s *Server) keep(id uint64, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.transfers) == maxTransfers {
		s.transfers = slices.Delete(s.transfers, 0, 1)
	}
	s.transfers = append(s.transfers, transfer{id, data})
}

// take removes a transfer and returns its data, or nil.
func (s *Server) take(id uint64) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.transfers, func(t transfer) bool { return t.id == id })
	if i < 0 {
		return nil
	}
	data := s.transfers[i].data
	s.transfers = slices.Delete(s.transfers, i, i+1)
	return data
}
