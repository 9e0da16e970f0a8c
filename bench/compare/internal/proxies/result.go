package proxies

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

// tally collects answers. It is safe for concurrent use.
type tally struct {
	mu       sync.Mutex
	statuses map[int]int
	waits    []time.Duration
}

func newTally() *tally { return &tally{statuses: map[int]int{}} }

func (t *tally) record(send sender) {
	began := time.Now()
	status := send()
	wait := time.Since(began)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.statuses[status]++
	t.waits = append(t.waits, wait)
}

func (t *tally) answers() Answers {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := len(t.waits)
	if n == 0 {
		return Answers{}
	}
	slices.Sort(t.waits)
	prompt, _ := slices.BinarySearch(t.waits, 200*time.Millisecond)
	return Answers{Sent: n, Statuses: t.statuses, Late: n - prompt, Median: t.waits[n/2], Slowest: t.waits[n-1]}
}

// Answers describes what the clients of one caller saw.
type Answers struct {
	Sent            int
	Statuses        map[int]int // 0: no answer
	Late            int         // 200 ms or more
	Median, Slowest time.Duration
}

func (a Answers) failed() int { return a.Sent - a.Statuses[http.StatusOK] }

// Result is the outcome of a row.
type Result struct {
	Row             Row
	Load, Bystander Answers
	Passed          int // requests of the load that reached the API
	Strays          int // calls for weir that the proxy sent to the API
	Degraded        int // decisions
	Connections     int // opened by the proxy and the nodes, except to the API
}

// Heading begins the table of results.
const Heading = "| row | sent | passed | strays | degraded | connections | bystander: failed | late | p50 | slowest |\n|---|---|---|---|---|---|---|---|---|---|\n"

// Line returns the result as a line of the table.
func (r *Result) Line() string {
	load := "| | | |"
	if r.Load.Sent > 0 {
		load = fmt.Sprintf("%d | **%d** | %d | %d | %d", r.Load.Sent, r.Passed, r.Strays, r.Degraded, r.Connections)
	}
	b := r.Bystander
	return fmt.Sprintf("| `%s` | %s | %d of %d | %d | %d | %d |\n",
		r.Row.Title(), load, b.failed(), b.Sent, b.Late, b.Median.Milliseconds(), b.Slowest.Milliseconds())
}

// Check returns an error if the result contradicts the manual.
func (r *Result) Check() error {
	if r.Row.Proxy == hastyEnvoy || r.Row.Nodes == 1 {
		return nil // these rows only measure
	}
	if want := r.Row.allowed(); r.Passed != want {
		return fmt.Errorf("%d requests passed instead of %d", r.Passed, want)
	}
	if r.Row.Load.Addresses > 1 && r.Row.Proxy != weirProxy {
		return nil // the bound for all addresses also refuses bystanders
	}
	if r.Bystander.failed() > 0 {
		return fmt.Errorf("the bystander got the statuses %v", r.Bystander.Statuses)
	}
	return nil
}
