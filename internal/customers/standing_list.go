package customers

import (
	"slices"
	"sort"
	"time"

	"weir/internal/engine"
)

// maxStandings bounds the limits of one customer, who may have one for each value of another param.
const maxStandings = 200

// fullest keeps the [maxStandings] counts that refuse longest or are fullest, however many it gets.
type fullest struct {
	kept  []*ranked // in that order
	added int
	seen  int
}

type ranked struct {
	engine.Count
	weight float64 // the spent share, plus the seconds for which the counter refuses
	number int     // of equal counts, the first comes first
}

// rank returns the next count of a stream with its rank.
func (f *fullest) rank(c *engine.Count, now time.Time) ranked {
	f.seen++
	share := float64(c.Used()) / float64(max(c.Check.Rule.Limit(), 1))
	return ranked{*c, share + waitOf(c, now), f.seen}
}

func (r *ranked) precedes(other *ranked) bool {
	if r.weight == other.weight {
		return r.number < other.number
	}
	return r.weight > other.weight
}

func (f *fullest) add(r *ranked) {
	f.added++
	at := sort.Search(len(f.kept), func(i int) bool { return r.precedes(f.kept[i]) })
	if at < maxStandings {
		f.kept = slices.Insert(f.kept, at, new(*r))
		f.kept = f.kept[:min(len(f.kept), maxStandings)]
	}
}
