package holder

import (
	"weir/cluster/internal/merge"
	"weir/leaky"
	"weir/rpc"
)

// lineageChunks is an encoded lineage on its way to another node. Each batch of a stream carries one chunk.
type lineageChunks struct {
	data   []byte // data is the encoded lineage. It is nil until the first chunk leaves.
	at     int64  // at is when data was encoded, on the deciding clock.
	offset int    // offset is the position in data of the first byte that the receiver lacks.
	end    int    // end is the position in data at which the last chunk sent ends.
	split  bool   // split is true if the lineage and the words that go with it take several batches.
}

func newLineageChunks(h *merge.Lineage, at int64) lineageChunks {
	return lineageChunks{data: h.Append(nil, at), at: at}
}

// attach puts the next chunk of at most so many bytes into the stamp, and reports whether no other follows. The chunk is
// empty once the receiver has all.
func (a *lineageChunks) attach(s *rpc.Stamp, most int) (last bool) {
	a.end = min(a.offset+min(most, rpc.MaxChunk), len(a.data))
	s.Clock, s.Size, s.Offset, s.Chunk = leaky.Word(a.at), uint32(len(a.data)), uint32(a.offset), a.data[a.offset:a.end]
	return a.end == len(a.data)
}

// assembly is the chunks of a lineage that have arrived.
type assembly []byte

// add stores a chunk in place of all from its offset on. It returns false if there would be a gap.
func (a *assembly) add(s *rpc.Stamp) bool {
	if s.Size == 0 || int(s.Offset) > len(*a) {
		return false
	}
	*a = append((*a)[:s.Offset], s.Chunk...)
	return true
}

// decode returns the lineage, given the stamp of the last chunk. A late frame makes counts last longer, which is safe. But
// its takes and corrections happened when they did, and a merge orders them by those times.
func (a assembly) decode(s *rpc.Stamp) (merge.Lineage, error) {
	h, err := merge.Decode(a, int64(s.Clock))
	h.Journal.Backdate(s.Late)
	return h, err
}
