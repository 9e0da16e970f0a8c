package rpc

import (
	"math"
	"time"

	"weir/leaky"
)

// MaxChunk is the longest [Stamp].Chunk, in bytes.
const MaxChunk = 64 << 10

// maxStampHead is the most bytes of a stamp without its chunk. The length of a chunk of exactly MaxChunk takes two more.
const maxStampHead = 50

// Stamp says which state of a partition a message is about, and may carry a piece of its encoded lineage. A lineage is the
// numbered history of a partition's counts, by which a merge of two copies counts no unit twice.
//
// Package holder also uses stamps for other values. An offer has the age of its copy in Revised. The reply to a survey may report
// a lost member: Lineage is then 1, Clock is the time of the loss, and Number is how long the lost counts would last. Such a
// reply uses a stamp because Clock arrives converted to the receiver's clock.
type Stamp struct {
	// Lineage is the ID of the partition's lineage. It is 0 if the message has no stamp.
	Lineage uint64
	// Revised is the number of the last change to the lineage itself. A copy with another number needs the whole lineage again.
	Revised uint64
	// Number is the number of the partition's last change. In an update it is 0 unless that batch completes the receiver's copy.
	Number uint64

	// Clock is the instant at which the lineage was encoded. It is converted to the receiver's clock like a word.
	Clock leaky.Word
	// Late is by how much the receiver has made Clock later still, because the frame seemed late. It is not sent. The receiver
	// subtracts it from the times of logged changes, which a merge must order by their real times.
	Late time.Duration
	// Size is the length of the whole encoded lineage, in bytes. The empty first batch of a copy has 1, to say that a lineage
	// follows.
	Size uint32
	// Offset is where Chunk begins in the encoded lineage.
	Offset uint32
	// Chunk is a piece of the encoded lineage. In a received message it refers to the frame's memory, so a receiver must copy it.
	Chunk []byte
}

func (s *Stamp) size() int {
	if s.Lineage == 0 {
		return 0
	}
	return maxStampHead + len(s.Chunk)
}

// These are the numbers of elements in a stamp, without and with the fields from Clock on.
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
