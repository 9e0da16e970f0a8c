package cluster

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/storage/backupfile"
	"weir/internal/timing"
	"weir/leaky"
	"weir/ring"
	"weir/tests/kit/effort"
)

// forwardTimeout is the default.
const forwardTimeout = 100 * time.Millisecond

// cell is one case of the sweep over slow networks.
type cell struct {
	event string
	size  int
	trip  time.Duration
	to    string // "all"; the "subject" of the event; or a "bystander"
}

func (c cell) String() string {
	return fmt.Sprintf("%s/%d nodes/%s to %s", c.event, c.size, c.trip, c.to)
}

// subject returns the node that joins, leaves, dies or is cut off.
func (c cell) subject() string { return fmt.Sprint("n", c.size) }

// patience returns how long the event may take.
func (c cell) patience() time.Duration {
	if c.event == restoring && c.trip < time.Second {
		return 20*time.Second + 100*c.trip // it sends one partition after the other, twice
	}
	return 20 * time.Second
}

func (c cell) lag() *lag {
	return &lag{c.trip, map[string]string{"all": "", "subject": c.subject(), "bystander": "n2"}[c.to]}
}

// The events of the sweep.
const (
	firstStart = "first start"
	restart    = "start from snapshots"
	joining    = "join"
	leaving    = "leave"
	killing    = "kill"
	doubleLoss = "loss of holder and replica"
	splitting  = "split"
	restoring  = "restore"
)

func TestSlowClusterCounts(t *testing.T) {
	for _, c := range []cell{
		{firstStart, 3, 90 * time.Millisecond, "subject"},
		{firstStart, 3, 90 * time.Millisecond, "all"},
	} {
		t.Run(c.String(), func(t *testing.T) { withSlowFleet(t, c.run) })
	}
}

func TestSweepOfSlowClusters(t *testing.T) {
	effort.Repetition(t)
	var layouts layouts
	for _, event := range []string{firstStart, restart, joining, leaving, killing, doubleLoss, splitting, restoring} {
		places := []string{"subject", "bystander", "all"}
		if slices.Contains([]string{firstStart, restart, restoring}, event) { // they concern all nodes alike
			places = []string{"subject", "all"}
		}
		for _, size := range []int{3, 5} {
			for _, ms := range []time.Duration{5, 45, 90, 300, 1500} {
				for _, to := range places {
					if to == "bystander" && size > 3 && !effort.Soaking() {
						continue
					}
					c := cell{event, size, ms * time.Millisecond, to}
					layouts.run(t, c.String(), c.subject(), c.run)
				}
			}
		}
	}
}

func (c cell) run(t *testing.T, f *slowFleet) {
	old := f.quotas(1, 300, 1000)
	if c.event == restoring {
		old = old[:20] // each partition takes a few round trips
	}
	file := c.prepare(f, old)
	f.lag.Store(c.lag())
	customer := f.startRegular()
	defer customer.stop()
	unfinished := c.begin(f, file)

	began := time.Now()
	why := poll(c.patience(), unfinished)
	switch {
	case c.trip < forwardTimeout && why != "":
		t.Fatalf("not finished after %s: %s", time.Since(began), why)
	case c.trip < forwardTimeout:
		t.Logf("finished after %s", time.Since(began))
		c.expectExact(f, time.Since(began))
	case why != "":
		c.expectFault(f, unfinished)
	}

	f.lag.Store(&lag{trip: 2 * hop})
	time.Sleep(c.trip) // for what is under way
	if why := poll(20*time.Second, unfinished); why != "" {
		t.Fatalf("not finished after the end of the delay: %s", why)
	}
	customer.stop()
	f.finish("the rest")
	c.expectCounts(f, old, customer)
}

// prepare brings about the state before the event, on a quick network. Each old count has 7 units. It returns the
// backup for a restore.
func (c cell) prepare(f *slowFleet, old []leaky.Check) (file []byte) {
	names := namesOf(c.size)
	switch c.event {
	case firstStart:
		return nil
	case joining:
		f.launch(names[:c.size-1]...)
	case restoring:
		f.launch("n9")
	default:
		f.launch(names...)
	}
	f.finish("the preparation")
	f.apply(f.running()[0], atHolder(leaky.Take), old, 7)
	time.Sleep(200 * time.Millisecond)
	switch c.event {
	case restart:
		f.save(names...)
		f.kill(names...)
	case restoring:
		file, _ = backUp(f.t, f.process("n9").Cluster)
		file = onlyPartitionsOf(f.t, file, old)
		f.kill("n9")
		f.launch(names...)
		f.finish("the new cluster")
	}
	return file
}

// onlyPartitionsOf removes the other partitions from a backup.
func onlyPartitionsOf(t *testing.T, file []byte, checks []leaky.Check) []byte {
	from, err := backupfile.NewReader(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	var smaller bytes.Buffer
	to := backupfile.NewWriter(&smaller, from.Head)
	for partition := uint32(0); ; {
		kind, frame, err := from.Next()
		if err == io.EOF {
			same(t, "closing the backup", to.Close(from.End), nil)
			return smaller.Bytes()
		}
		if err != nil {
			t.Fatal(err)
		}
		wanted := true
		if kind == backupfile.PartitionFrame {
			wanted = slices.ContainsFunc(checks, func(c leaky.Check) bool { return c.Partition == partition })
			partition++
		}
		if wanted {
			same(t, "writing the backup", to.Write(kind, frame), nil)
		}
	}
}

// begin begins the event, and returns a function that describes what is left of it.
func (c cell) begin(f *slowFleet, file []byte) (unfinished func() string) {
	if c.event == firstStart || c.event == restart {
		f.launch(namesOf(c.size)...)
		return f.unfinished
	}
	time.Sleep(time.Second) // the nodes notice the delay; expectCounts bounds what that costs
	switch c.event {
	case joining:
		f.launch(c.subject())
	case leaving:
		f.leave(c.subject(), time.Minute)
		return func() string {
			if f.process(c.subject()) != nil {
				return "the node has not left"
			}
			return f.unfinished()
		}
	case killing:
		f.kill(c.subject())
	case doubleLoss:
		f.kill(c.subject(), "n1")
	case splitting:
		f.net.Isolate(hostOf(c.subject()))
		time.Sleep(10 * time.Second)
		f.net.Reconnect(hostOf(c.subject()))
	case restoring:
		return f.restoreUntilDone(file)
	}
	return f.unfinished
}

// restoreUntilDone repeats a restore until it succeeds, as its error advises.
func (f *slowFleet) restoreUntilDone(file []byte) (unfinished func() string) {
	var done atomic.Bool
	n := f.running()[0]
	f.background.Go(func() {
		for f.process(n.Self()) != nil && !done.Load() {
			done.Store(restore(f.t, n.Cluster, file) == "[{buckets 20 0 0 0} {blocks 0 0 0 0}] []" || f.used(f.quotas(1, 20, 1000))[7] == 20)
			time.Sleep(time.Second)
		}
	})
	return func() string {
		if !done.Load() {
			return "the restore has not succeeded"
		}
		return f.unfinished()
	}
}

// expectExact checks the takes of new customers. A start may end before a node knows that it is slow, and a long event
// when the delay becomes chronic. While its replicas take over, only degraded answers may exceed a quota. Afterwards none may.
func (c cell) expectExact(f *slowFleet, took time.Duration) {
	isStart := c.event == firstStart || c.event == restart
	isChronic := c.event == restoring && took > timing.Chronic-2*time.Second // the delay began a second earlier, and asking takes time
	if isStart || isChronic {
		_, overdrawn := f.askSixTimes(3)
		same(f.t, "customers who got too much by answers that are not degraded", overdrawn, 0)
		time.Sleep(time.Second)
	}
	allowed, _ := f.askSixTimes(2)
	same(f.t, "allowed", allowed, 200)
}

// askSixTimes has 100 new customers ask six times for a quota of 2, at the nodes in turn. overdrawn counts those who
// were allowed more than twice by answers that are not degraded.
func (f *slowFleet) askSixTimes(series uint64) (allowed, overdrawn int) {
	quotas, nodes := f.quotas(series, 100, 2), f.running()
	exact, degraded := make([]int, len(quotas)), 0
	for turn := range 6 {
		for i, out := range f.apply(nodes[turn%len(nodes)], atHolder(leaky.Take), quotas, 1) {
			isAllowed := len(out.Results) == 0 || out.Results[0].Allowed
			if isAllowed {
				allowed++
			}
			if out.Degraded {
				degraded++
			} else if isAllowed {
				exact[i]++
			}
		}
	}
	for _, n := range exact {
		if n > 2 {
			overdrawn++
		}
	}
	f.t.Logf("%d are allowed, and %d of 600 are degraded", allowed, degraded)
	return allowed, overdrawn
}

// perMove bounds the messages that move one partition on a slow network.
const perMove = 30

// expectFault checks a cluster that has not finished: it says so, and its messages do not grow. Beyond a second,
// gossip keeps reporting living nodes as dead, and each new View may move all partitions.
func (c cell) expectFault(f *slowFleet, unfinished func() string) {
	var fault string
	why := poll(5*time.Second, func() string {
		if fault = f.fault(); fault != "" {
			return ""
		}
		return unfinished()
	})
	if why != "" {
		f.t.Errorf("no fault, although %s", why)
	}
	if fault == "" {
		return
	}
	before, earlierViews := f.traffic()
	after, views := f.traffic()
	views += earlierViews
	f.t.Logf("fault %q; %d and then %d messages, with %d new Views", fault, before, after, views)
	if most := before*5/4 + views*perMove*ring.Partitions; after > most && unfinished() != "" {
		f.t.Errorf("%d messages after %d, want at most %d", after, before, most)
	}
}

// expectCounts checks the counts at the end.
func (c cell) expectCounts(f *slowFleet, old []leaky.Check, customer *regular) {
	used := f.used(old)
	if c.event == doubleLoss {
		same(f.t, "old counts that are whole or lost", used[7]+used[0], len(old))
		same(f.t, "a loss is reported", f.lost() > 0, true)
		return
	}
	if c.event != firstStart {
		same(f.t, "old counts", fmt.Sprint(used), fmt.Sprint(map[int64]int{7: len(old)}))
	}
	poll(30*time.Second, func() string { return map[bool]string{true: "lost"}[f.lost() > 0] })
	same(f.t, "partitions that are reported as lost", f.lost(), 0)

	least := customer.exact.Load()
	most := least + 3*customer.degraded.Load()
	if c.event == killing {
		least -= int64((50*time.Millisecond + 2*c.trip) / (5 * time.Millisecond))
	}
	for count := range f.used(customer.quota) {
		if count < least || count > most {
			f.t.Errorf("the regular customer has used %d, want %d to %d", count, least, most)
		}
	}
}
