package weir

import (
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const roundTrip = 5 * time.Millisecond

var threeNodes = []string{"a", "b", "c"}

// serveFarAway starts three nodes that are a round trip from each other and from the client. A request's buckets
// lie at the nodes that owners returns for its account. A call takes one round for each, which is a round trip
// unless the node owns the buckets of all its requests.
func (w *world) serveFarAway(owners func(account int) []string, hanging *atomic.Value) {
	w.net.Delay = func(string, string) time.Duration { return roundTrip / 2 }
	for _, name := range threeNodes {
		w.serve(name, func(rw http.ResponseWriter, r *http.Request) {
			if hanging.Load() == name {
				hang(rw, r)
				return
			}
			forwarded := make(map[int]bool) // by round
			answerEach(func(request string) string {
				_, rest, _ := strings.Cut(request, `"account":"`)
				digits, _, _ := strings.Cut(rest, `"`)
				account, _ := strconv.Atoi(digits)
				for round, owner := range owners(account) {
					if owner != name && !forwarded[round] {
						forwarded[round] = true
						time.Sleep(roundTrip)
					}
				}
				if first := owners(account)[0]; first != name {
					rw.Header().Set("Weir-Hop", name+" "+first)
				}
				return allowedJSON
			})(rw, r)
		})
	}
}

func onePartition(account int) []string { return []string{threeNodes[account%3]} }

func twoPartitions(account int) []string {
	return []string{threeNodes[account%3], threeNodes[account/3%3]}
}

// slowest starts callers at an interval, and returns the longest time that one has waited, and how many have waited that long.
func slowest(t *testing.T, c *Client, callers int, every time.Duration, account func(caller int) int) (longest time.Duration, count int) {
	took := make([]time.Duration, callers)
	var running sync.WaitGroup
	for i := range took {
		running.Go(func() {
			took[i] = elapsed(func() {
				if d, err := c.Decide(t.Context(), requestOf(account(i))); err != nil || d.Away {
					t.Errorf("%+v, %v", d, err)
				}
			})
		})
		time.Sleep(every)
	}
	running.Wait()
	for _, d := range took {
		if d > longest {
			longest, count = d, 0
		}
		if d == longest {
			count++
		}
	}
	return longest, count
}

// meet sends requests for the accounts one after another, until the client has their hints.
func meet(t *testing.T, c *Client, accounts int) {
	slowest(t, c, 6*accounts, 4*roundTrip, func(i int) int { return i / 3 % accounts })
}

// A request waits neither for other calls, nor for a hop that its hint would have saved.
func TestRequestTakesOneRoundTripForEachPartition(t *testing.T) {
	for _, owners := range []func(int) []string{onePartition, twoPartitions} {
		simulate(t, func(t *testing.T, w *world) {
			w.serveFarAway(owners, new(atomic.Value))
			c := w.client(Config{}, threeNodes...)
			const accounts = 9
			meet(t, c, accounts)
			want := time.Duration(len(owners(0))) * roundTrip
			each := func(i int) int { return i % accounts }

			got, _ := slowest(t, c, 100, 300*time.Microsecond, each)
			same(t, "slowest of a stream", got, want)
			got, _ = slowest(t, c, 40, 0, each)
			same(t, "slowest of a burst", got, want)
			got, _ = slowest(t, c, 40, 300*time.Microsecond, func(int) int { return 1 })
			same(t, "slowest at one owner", got, want)
		})
	}
}

func TestFarNodesGetABoundedNumberOfCalls(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		w.net.Delay = func(string, string) time.Duration { return roundTrip / 2 }
		w.serve("a", allowAll)
		c := w.client(Config{}, "a")
		meet(t, c, 1)
		slowest(t, c, 1000, 0, func(i int) int { return i })
		if most := int64(roundTrip/callSpacing) + 1; w.dialed.Load() > most {
			t.Errorf("%d connections, want at most %d", w.dialed.Load(), most)
		}
	})
	for distance, want := range map[time.Duration]int{999 * time.Microsecond: 0, time.Millisecond: 10, time.Second: 64} {
		same(t, "singles at "+distance.String(), singlesAt(distance), want)
	}
}

func TestFarOwnerThatHangsGetsCallsForFourRoundTrips(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		var hanging atomic.Value
		w.serveFarAway(onePartition, &hanging)
		c := w.client(Config{Timeout: 3 * time.Second}, threeNodes...)
		meet(t, c, 3)
		hanging.Store("b")
		longest, count := slowest(t, c, 40, roundTrip, func(int) int { return 1 })
		same(t, "longest wait", longest, time.Second+2*roundTrip)
		same(t, "requests that wait for the owner", count, overdueAfter)
	})
}
