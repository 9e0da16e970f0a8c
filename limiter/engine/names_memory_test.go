package engine_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/records"
	"weir/internal/records/bounds"
	"weir/internal/records/names"
	"weir/limiter"
	"weir/ring"
	"weir/tests/kit/effort"
	"weir/tests/kit/limitertest"
)

// withMemory runs a test on nodes that have so many bytes, and have learned that of each other.
func withMemory(t *testing.T, memory map[string]int64, test func(*testing.T, *crowd)) {
	synctest.Test(t, func(t *testing.T) {
		config := limitertest.Config{Policy: limitertest.Parse(t, limitertest.Plans), Memory: memory}
		c := &crowd{Nodes: limitertest.StartNodes(t, config)}
		c.compareClocks()
		c.tidyAfter(0)
		c.tidyAfter(10 * time.Second)
		test(t, c)
	})
}

// oneSmallNode has 256 KiB for names, which is 702 of 373 bytes. A name is written only while the longest record
// would fit, so 648 do.
var oneSmallNode = map[string]int64{"a": 1 << 30, "b": 1 << 30, "c": 1 << 20}

// compareClocks does what each node does every two seconds.
func (c *crowd) compareClocks() {
	for _, member := range c.Clusters {
		member.Clocks(c.T.Context())
	}
}

// welcome sends a request for each organisation in [from, to). Their names have 373 bytes.
func (c *crowd) welcome(from, to int) {
	for i := from; i < to; i++ {
		c.Ask("monthly", fmt.Sprintf("%0250d", i), "")
		time.Sleep(200 * time.Millisecond)
	}
}

// listed returns how many of the organisations in [from, to) the list of the running period has.
func (c *crowd) listed(from, to int) (n int) {
	list := c.Usage(limiter.UsageQuery{})
	for i := from; i < to; i++ {
		if strings.Contains(list, fmt.Sprintf(":%0250d]", i)) {
			n++
		}
	}
	return n
}

func TestSmallestNodeBoundsNamesAndLeavesCapacityForTheNextPeriod(t *testing.T) {
	withMemory(t, oneSmallNode, func(t *testing.T, c *crowd) {
		c.welcome(0, 200)
		same(t, "the fault of 200", bounds.Fault(c.Limiters[0].CustomerService().Bounds()), "")
		c.welcome(200, 500)
		same(t, "names", c.names().Records, 351)
		same(t, "full", c.Limiters[0].NamesAreFull(), true)
		same(t, "the fault", bounds.Fault(c.Limiters[0].CustomerService().Bounds()), "has 351 of at most 351 reported customers. "+
			"Beyond that, weir usage misses new customers without an override. After a flood of invented keys, run weir purge. "+
			"Otherwise give the smallest node more memory")
		c.On("02-10")
		c.welcome(0, 200)
		same(t, "listed in February", c.listed(0, 200), 200)
	})
}

func TestCustomerWithoutANameKeepsItsLimit(t *testing.T) {
	withMemory(t, oneSmallNode, func(t *testing.T, c *crowd) {
		c.welcome(0, 400)
		allowed := c.Take(60, "monthly", "globex", `"billing_day":5`)
		c.Clock.Advance(time.Minute)
		allowed += c.Take(60, "monthly", "globex", `"billing_day":9`)
		same(t, "allowed", allowed, 100)
		same(t, "listed", strings.Contains(c.Usage(limiter.UsageQuery{}), "globex"), false)
	})
}

// On 1 March, January's names have not expired yet.
func TestNewCustomersAreRefusedBeforeKnownOnes(t *testing.T) {
	withMemory(t, oneSmallNode, func(t *testing.T, c *crowd) {
		c.welcome(0, 200)
		c.On("02-10")
		c.welcome(0, 200)
		c.On("03-01")
		c.welcome(1000, 1150)
		c.tidyAfter(0)
		fault, _, _ := strings.Cut(bounds.Fault(c.Limiters[0].CustomerService().Bounds()), ".")
		same(t, "the fault", fault, "has 247 of at most 247 reported customers")
		c.welcome(0, 200)
		same(t, "known customers", c.listed(0, 200), 200)
		same(t, "new ones", c.listed(1000, 1150), 47)

		c.On("03-05")
		time.Sleep(2 * time.Second)
		c.welcome(1000, 1150)
		same(t, "new ones without January's names", c.listed(1000, 1150), 150)
	})
}

func TestKnownCustomerThatHasWaitedNeedsNoPlaceOfANewOne(t *testing.T) {
	withMemory(t, oneSmallNode, func(t *testing.T, c *crowd) {
		c.welcome(0, 351)
		c.On("02-10")
		c.welcome(0, 250)
		c.On("03-01")
		c.welcome(0, 100)
		same(t, "while the table is full", c.listed(0, 100), 46)
		c.Clock.Advance(4 * 24 * time.Hour)
		c.tidyAfter(2 * time.Second)
		same(t, "once it has room", c.listed(0, 100), 100)
	})
}

func TestFailedNodeStillBoundsNames(t *testing.T) {
	withMemory(t, oneSmallNode, func(t *testing.T, c *crowd) {
		c.CutOff("c")
		time.Sleep(time.Second)
		c.SetState("c", ring.Failed)
		time.Sleep(time.Second)
		c.compareClocks()
		same(t, "memory", c.Clusters[0].Records().Memory().Least(), 1<<20)
	})
}

// load gives all nodes so many names of 373 bytes without a count, as a file would.
func (c *crowd) load(n int) {
	c.welcome(0, 1)
	model := slices.Collect(c.Clusters[0].Records().All(records.Names))[0]
	f := names.Name(model.Value).Fields()
	batch := make([]records.Record, n)
	for i := range batch {
		f.Fingerprint = uint64(i+1) * 0x9e3779b97f4a7c15
		name := f.Encode()
		batch[i] = records.Record{Table: records.Names, Key: name.RecordKey(), Value: string(name), Expires: model.Expires}
	}
	for _, member := range c.Clusters {
		if _, err := member.Records().Write(batch, 1); err != nil {
			c.T.Fatal(err)
		}
	}
}

func TestNamesBeyondTheShareAreKept(t *testing.T) {
	withMemory(t, oneSmallNode, func(t *testing.T, c *crowd) {
		c.load(2000)
		c.welcome(1, 2)
		same(t, "names", c.names().Records, 2001)
		same(t, "purged", c.purge(), 2000)
	})
}

func TestPurgedNamesKeepTheirShareWhileTheyWait(t *testing.T) {
	withMemory(t, oneSmallNode, func(t *testing.T, c *crowd) {
		c.load(200)
		same(t, "purged", c.purge(), 200)
		mostCustomers := func() int { return c.Limiters[0].CustomerService().Bounds()[2].Most }
		same(t, "customers while the purged names wait", mostCustomers(), 108)
		c.tidyAfter(0)
		same(t, "customers afterwards", mostCustomers(), 351)
	})
}

// As they do with a node that was down during the purge.
func TestPurgedNamesThatReturnTakeTheirShareOnlyOnce(t *testing.T) {
	withMemory(t, oneSmallNode, func(t *testing.T, c *crowd) {
		c.load(300)
		same(t, "purged", c.purge(), 300)
		c.load(300)
		same(t, "names", c.names().Records, 301)
		same(t, "full", c.Limiters[0].NamesAreFull(), false)
	})
}

func liveHeap() int {
	runtime.GC()
	runtime.GC() // pools keep their memory for one collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestRemovingNamesTakesLittleMoreMemoryThanKeepingThem(t *testing.T) {
	effort.Long(t)
	const count = 100_000
	for name, remove := range map[string]func(*crowd){
		"purge": func(c *crowd) { c.purge() },
		"sweep": func(c *crowd) {
			c.Ask("monthly", "new", `"cost":0`)
			c.Limiters[0].Engine().TidyNames(c.T.Context())
		},
	} {
		t.Run(name, func(t *testing.T) {
			withMemory(t, map[string]int64{"a": 256 << 20}, func(t *testing.T, c *crowd) {
				empty := liveHeap()
				c.load(count)
				kept := liveHeap() - empty
				var mu sync.Mutex
				var removed, peak int
				for _, member := range c.Clusters {
					member.Records().Watch(records.Names, func(batch []records.Record) {
						mu.Lock()
						defer mu.Unlock()
						for _, r := range batch {
							if !r.Removed {
								continue
							}
							removed++
							if removed%20_000 == 0 {
								peak = max(peak, liveHeap()-empty)
							}
						}
					})
				}
				remove(c)
				same(t, "removed on three nodes", removed, 3*count)
				if peak > kept*4/3 {
					t.Errorf("the names took %d MiB, and %d MiB during their removal", kept>>20, peak>>20)
				}
			})
		})
	}
}
