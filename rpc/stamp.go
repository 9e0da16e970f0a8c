package rpc

import (
	"math"
	"time"

	"weir/leaky"
)

// MaxChunk is the longest [Stamp].Chunk, in bytes.
const MaxChunk = 64 << 10

const mostStamp = 50 // bytes, without the chunk

// Stamp says which state of a partition a message is about, and may carry a piece of its encoded lineage.
type Stamp struct {
	Lineage uint64 // its ID; 0 if there is no stamp
	Revised uint64 // number of the last change of the lineage itself
	Number  uint64 // of the last change

	Clock  leaky.Word    // the instant of the encoding; converted like a word
	Late   time.Duration // by which the receiver has made Clock later still, because the frame seemed late; it is not sent
	Size   uint32        // of the whole encoding
	Offset uint32        // of the chunk in it
	Chunk  []byte        // a receiver must copy it
}

func (s *Stamp) size() int {
	if s.Lineage == 0 {
		return 0
	}
	return mostStamp + len(s.Chunk)
}

// Elements of a stamp, without and with an encoding.
const (
	shortStamp = 3
	longStamp  = 7
)

func (e *encoder) stamp(s *Stamp, shift int64) {
	size := longStamp
	if s.Clock == 0 && s.Size == 0 && s.Offset == 0 && len(s.Chunk) == 0 {
		size = shortStamp
	}
	e.array(size)
	e.uint(s.Lineage)
	e.uint(s.Revised)
	e.uint(s.Number)
	if size == longStamp {
		e.uint(uint64(shifted(s.Clock, shift)))
		e.uint(uint64(s.Size))
		e.uint(uint64(s.Offset))
		_ = e.msg.EncodeBytesLen(len(s.Chunk))
		e.buf = append(e.buf, s.Chunk...)
	}
}

func (d *decoder) stamp(shift int64) Stamp {
	size := d.array("stamp", shortStamp, longStamp, 1)
	s := Stamp{Lineage: d.uint("history", maxUint64), Revised: d.uint("revised", maxUint64), Number: d.uint("change", maxUint64)}
	if s.Lineage == 0 {
		d.fail("history", errZero)
	}
	if size > shortStamp {
		s.Clock = shifted(leaky.Word(d.uint("encoded at", maxInt64)), shift)
		s.Late = time.Duration(max(shift, 0))
		s.Size, s.Offset = uint32(d.uint("size", math.MaxUint32)), uint32(d.uint("offset", math.MaxUint32))
		if chunk := d.bytes("chunk", MaxChunk); len(chunk) > 0 {
			s.Chunk = chunk
		}
	}
	return s
}
