package cluster

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"weir/cluster/internal/holder"
	"weir/internal/query"
	"weir/leaky"
	"weir/shard"
)

// A counter stays until its period ends, so a flood of invented keys would leave no capacity for new customers until then. Nodes
// cannot recognize such keys, because they know only hashes, and counts of different buckets are not comparable. But the keys of
// a flood arrive late, and are rarely used twice. So when a node is crowded, the cluster drops the oldest counters that were used
// once, see [holder.Partition.Disposable]. Approximate counts then keep their limits.
//
// When invented keys with a period fill a quarter of the capacity, or all counts fill three quarters, a node notes each new
// counter of such a key as used once, see [shard.Room.Watches]. That ends with the key's second request. When these keys fill
// half of the capacity, the cluster drops the oldest used-once counters. Counts that arrive as copies do not cause that by
// themselves, see [shard.Inflow].
//
// Invented keys with a period may fill about half of the capacity, and so may other invented keys. Together they may
// fill seven eighths, which leaves capacity for accounts. All limits of a day or more may also fill seven eighths,
// which leaves capacity for slots and shorter limits. A node always stores the copies that others send it. If those
// fill it, slots and windows of up to an hour may exceed the capacity by a sixteenth.

// dropQuery asks a node to drop counters. The answer is their number.
var dropQuery = query.New("junk", query.JSON[drop](), query.Number)

// drop asks all holders to drop disposable counters, to free capacity. A counter is disposable if a flood has probably left it:
// callers can invent its key, and it has counted only one request.
type drop struct {
	UpTo int64 `json:"up_to"` // UpTo also makes counters with at most this many units disposable.
	// Last is the rank of the last counter to drop. The oldest counters rank first, and those after Last stay.
	Last rank `json:"last"`
	// Salt goes into the hash that orders counters of the same age, so that each drop breaks ties differently.
	Salt uint64 `json:"salt"`
	// Purge is true if an operator has asked. The dropped units are then forgotten, instead of kept as approximate counts.
	Purge  bool `json:"purge"`
	DryRun bool `json:"dry_run"` // DryRun only counts the counters.
}

// rank is the order in which disposable counters are dropped. The oldest go first, so that a real customer has the most time for
// a second request. Lots decide between counters of the same age.
type rank struct {
	Age int64  `json:"age"` // Age is the counter's age in nanoseconds.
	Lot uint64 `json:"lot"` // Lot is a salted hash of the counter's fingerprint, which breaks ties.
}

func (a rank) compare(b rank) int {
	return cmp.Or(cmp.Compare(b.Age, a.Age), cmp.Compare(a.Lot, b.Lot))
}

func (d *drop) rank(s holder.Suspect) rank {
	return rank{int64(s.Age), leaky.Derive(s.Fingerprint, d.Salt)}
}

const (
	// One counter in dropOneIn is dropped at a time, but at most half of the disposable ones.
	dropOneIn = 8
	// Fewer disposable counters than the capacity divided by leastDisposable are no flood, and stay.
	leastDisposable = 32
	sampleSize      = 8192 // sampleSize is how many counters suffice to choose a drop.
)

// makeRoom has the cluster drop disposable counters whenever new ones crowd this node.
func (c *Cluster) makeRoom() {
	for room := c.config.Room; ; {
		select {
		case <-c.stop:
			return
		case <-room.Crowding():
		}
		for again := true; again; {
			began := time.Now()
			rest := shortBeat // This lets the replicas drop their copies of the counters.
			if again = c.dropDisposable(); !again {
				rest = max(rest, 4*time.Since(began)) // A node that is simply too small must not sweep all the time.
			}
			select {
			case <-c.stop:
				return
			case <-time.After(rest):
			}
		}
	}
}

func (c *Cluster) gauge() *shard.Inflow { return c.config.Room.Inflow() }

// reviewGrowth gives the inflow gauge the number of counts that the view assigns to this node. While partitions are still
// arriving, it extrapolates from the complete ones, once they are a third of all.
func (c *Cluster) reviewGrowth() {
	view, now := c.View(), c.now()
	assigned := int64(view.Owned(c.self.Name) + c.Replicas()*view.ReplicasAt(c.self.Name))
	var complete, counts int64
	for i := range c.partitions {
		p := &c.partitions[i]
		if s := p.status(now); s.Holds || s.Replica {
			complete++
			counts += int64(p.Table().Len())
		}
	}
	if assigned > 0 && 3*complete >= assigned {
		c.gauge().Review(counts * assigned / complete)
	}
}

// mustDrop reports whether new keys crowd this node. Counts that have arrived as copies are no reason, unless they may belong to
// a known flood.
func (c *Cluster) mustDrop() bool {
	if !c.config.Room.Crowded() {
		return false
	}
	return c.gauge().Overrun() || c.Flooded()
}

// dropDisposable drops some disposable counters if sweeping is not enough, and reports whether it did.
func (c *Cluster) dropDisposable() bool {
	for i := range c.partitions {
		if !c.mustDrop() {
			return false
		}
		c.sweepPartition(i)
	}
	d, found := c.chooseDisposable()
	if !found || !c.mustDrop() {
		return false
	}
	dropped, _ := c.dropEverywhere(context.Background(), d)
	// Set the flag here too, because the other nodes' drops may have ended the crowding before this node's own drop began.
	c.flooded.CompareAndSwap(false, dropped > 0)
	return dropped > 0
}

// chooseDisposable chooses what to drop, by a sample of the partitions that this node holds. It tries the used-once counters
// first.
//
// A holder forgets which counters were used once when it stops. So if the node has been crowded since its start, all counters
// with a single unit may be disposable as well. They are if an earlier drop was not enough, or if they are the majority, which
// may leave no capacity for a new counter.
func (c *Cluster) chooseDisposable() (_ drop, found bool) {
	room, at := c.config.Room, c.clock()
	for upTo := range int64(2) {
		d, counters := drop{UpTo: upTo, Salt: rand.Uint64()}, 0
		var ranks []rank
		for i := 0; i < len(c.partitions) && counters < sampleSize; i++ {
			p := &c.partitions[i]
			p.mu.Lock()
			disposable, of := p.Disposable(upTo, at)
			p.unlock()
			for _, s := range disposable {
				ranks = append(ranks, d.rank(s))
			}
			counters += of
		}
		looksFlooded := c.Flooded() || 2*len(ranks) > counters
		if upTo > 0 && !looksFlooded {
			break
		}
		if len(ranks) > 0 && int64(len(ranks))*room.Counters()/int64(counters) >= room.Capacity()/leastDisposable {
			slices.SortFunc(ranks, rank.compare)
			d.Last = ranks[min(len(ranks)/2, counters/dropOneIn)]
			return d, true
		}
		if !c.gauge().StartedCrowded() {
			break
		}
	}
	return drop{}, false
}

// Flooded reports whether counters were dropped while this node was crowded, and the node has neither been purged nor become much
// emptier since. A drop alone does not end that state, because it takes only an eighth of the counters.
//
// A node that drops counters only because a fuller node has asked is not flooded. Each drop could take it below the level at
// which the state ends, so the state would flap.
func (c *Cluster) Flooded() bool {
	room := c.config.Room
	capacity := room.Capacity()
	if room.Counters() < capacity*3/8 && room.Held() <= capacity-capacity/4 {
		c.flooded.Store(false)
	}
	return c.flooded.Load()
}

// Purge drops all disposable counters on all nodes, see [holder.Partition.Disposable], and the long-lived approximate counts.
// With dryRun it only counts the counters. unreached is the number of living members that did not answer.
func (c *Cluster) Purge(ctx context.Context, upTo int64, dryRun bool) (counters, unreached int) {
	return c.dropEverywhere(ctx, drop{UpTo: upTo, Last: rank{math.MinInt64, math.MaxUint64}, Purge: true, DryRun: dryRun})
}

// WatchDrops makes the node call watcher with the fingerprint of each disposable counter above 0, just before it drops that
// counter. The watcher must not wait.
func (c *Cluster) WatchDrops(watcher func(fingerprint uint64)) { c.onDrop.Store(&watcher) }

func (c *Cluster) reportDrop(p *holder.Partition, fingerprint uint64) {
	if watcher := c.onDrop.Load(); watcher != nil && leaky.TallyUnits(p.Table().Get(fingerprint)) > 0 {
		(*watcher)(fingerprint)
	}
}

func (c *Cluster) dropEverywhere(ctx context.Context, d drop) (counters, unreached int) {
	return sumOfAll(ctx, c, dropQuery, d, c.answerDrop)
}

// answerDrop drops the disposable counters up to the rank d.Last in the partitions that this node holds, and returns their
// number.
func (c *Cluster) answerDrop(_ context.Context, d drop) (int, error) {
	wasCrowded := c.config.Room.Crowded()
	at, total, out := c.clock(), 0, newOutput()
	for i := range c.partitions {
		before := total
		c.step(uint32(i), &out.Out, func(p *holder.Partition) {
			disposable, _ := p.Disposable(d.UpTo, at)
			for _, s := range disposable {
				if d.rank(s).compare(d.Last) > 0 {
					continue
				}
				if !d.Purge && !p.KeepInSketch(s.Fingerprint, at) {
					continue
				}
				if total++; !d.DryRun {
					c.reportDrop(p, s.Fingerprint)
					p.Drop(s.Fingerprint, at)
				}
			}
			p.Tick(c.now(), &out.Out)
		})
		if total > before && !d.DryRun {
			c.partitions[i].Table().Compact(at) // The step has advanced the table to at least this instant.
		}
		if len(out.Messages) >= queueSize { // The replicas must not wait for the last partition.
			c.emit(out)
			out = newOutput()
		}
	}
	c.emit(out)
	switch {
	case d.DryRun:
	case d.Purge:
		c.config.Room.Sketch().Purge()
		c.stats.Purged.Add(int64(total))
		c.flooded.Store(false)
	default:
		c.stats.Dropped.Add(int64(total))
		c.flooded.CompareAndSwap(false, wasCrowded && total > 0)
	}
	return total, nil
}

// SketchErrors returns for about what fraction of new keys this node's approximate counts are far too high.
func (c *Cluster) SketchErrors() shard.SketchErrors {
	return c.config.Room.SketchErrors(c.clock())
}
