package holder

import (
	"weir/cluster/internal/merge"
	"weir/leaky"
	"weir/rpc"
)

// lineageChunks is an encoded lineage on its way to another node. Each batch of a stream carries one chunk. A lineage is the
// history of a partition's counts, which a merge needs.
type lineageChunks struct {
	data []byte // data is the encoded lineage. It is nil until the first chunk leaves.
	// at is when data was encoded, on the deciding clock. The receiver converts the lineage's instants to its own clock by it.
	at     int64
	offset int // offset is the position in data of the first byte that the receiver lacks.
	// end is the position in data at which the last chunk sent ends. It becomes the offset once that chunk is acknowledged.
	end int
	// split is true if the lineage and the words that go with it take several batches. New entries of the journal then wait,
	// because restarting the transfer for each would never let it end.
	split bool
}

func newLineageChunks(lineage *merge.Lineage, at int64) lineageChunks {
	return lineageChunks{data: lineage.Append(nil, at), at: at}
}

// attach puts the next chunk, of at most most bytes, into the stamp, and reports whether it is the last. The chunk is empty once
// the receiver has the whole lineage.
func (c *lineageChunks) attach(s *rpc.Stamp, most int) (last bool) {
	c.end = min(c.offset+min(most, rpc.MaxChunk), len(c.data))
	s.Clock, s.Size, s.Offset, s.Chunk = leaky.Word(c.at), uint32(len(c.data)), uint32(c.offset), c.data[c.offset:c.end]
	return c.end == len(c.data)
}

// assembly has the chunks of an encoded lineage that have arrived so far.
type assembly []byte

// add stores the stamp's chunk, and discards any bytes behind it. It returns false if the stamp has no lineage, or the chunk
// would leave a gap.
func (a *assembly) add(s *rpc.Stamp) bool {
	if s.Size == 0 || int(s.Offset) > len(*a) {
		return false
	}
	*a = append((*a)[:s.Offset], s.Chunk...)
	return true
}

// decode returns the assembled lineage, given the stamp of the last chunk.
//
// Package rpc shifts the instants of a late frame by its delay. That makes counts last longer, which is safe. But a merge orders
// takes and corrections by their real times, so decode undoes the shift for the journal.
func (a assembly) decode(s *rpc.Stamp) (merge.Lineage, error) {
	lineage, err := merge.Decode(a, int64(s.Clock))
	lineage.Journal.Backdate(s.Late)
	return lineage, err
}
