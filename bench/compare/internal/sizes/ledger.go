package sizes

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/bench/internal/load"
)

// ledger knows what each customer of a bucket must have used.
type ledger struct {
	bucket          string
	subject         string         // the fields of a request, with a verb for the customer's number
	exact, degraded []atomic.Int64 // the takes of each customer, by their answers
	calls           *calls
}

func newLedger(bucket string, customers int) *ledger {
	return &ledger{
		bucket: bucket, subject: `"params":{"org":"customer-%07d"}`, calls: new(calls),
		exact: make([]atomic.Int64, customers), degraded: make([]atomic.Int64, customers),
	}
}

// body returns a call about n customers.
func (l *ledger) body(action string, first, n int) []byte {
	requests := make([]string, n)
	for i := range requests {
		requests[i] = fmt.Sprintf(`{"buckets":[%q],%s,"action":%q}`, l.bucket, fmt.Sprintf(l.subject, first+i), action)
	}
	return []byte("[" + strings.Join(requests, ",") + "]")
}

// allows reports whether the takes of a customer explain a count. A degraded one may count up to three times, or not at all.
func (l *ledger) allows(customer int, used int64) bool {
	exact := l.exact[customer].Load()
	return exact <= used && used <= exact+3*l.degraded[customer].Load()
}

// takes returns how many takes there were, and how many of them were degraded.
func (l *ledger) takes() (all, degraded int64) {
	for i := range l.exact {
		degraded += l.degraded[i].Load()
		all += l.exact[i].Load()
	}
	return all + degraded, degraded
}

type decision struct {
	Allowed, Degraded bool
	Buckets           []struct{ Limit, Remaining int64 }
}

// caller asks the nodes in turn, as through a load balancer. It is not safe for concurrent use.
type caller struct {
	*cluster
	turn        int
	connections map[any]*load.Connection // by process
}

func (c *cluster) newCaller(turn int) *caller {
	return &caller{c, turn, make(map[any]*load.Connection)}
}

func (c *caller) close() {
	for _, connection := range c.connections {
		connection.Close()
	}
}

var errNoNode = errors.New("no node is ready")

// next returns the connection to the next node that is ready, or nil. The balancer's lock must be held.
func (c *caller) next() *load.Connection {
	for range c.shown {
		c.turn++
		if i := c.turn % len(c.shown); c.shown[i] {
			if c.connections[c.nodes[i]] == nil {
				c.connections[c.nodes[i]] = load.Target{Address: c.addresses[i].HTTP}.Connect()
			}
			return c.connections[c.nodes[i]]
		}
	}
	return nil
}

// ask sends one call about n customers, and enters its takes in the ledger.
func (c *caller) ask(l *ledger, action string, first, n int) ([]decision, error) {
	body := l.body(action, first, n)
	c.balancer.RLock()
	defer c.balancer.RUnlock()
	connection := c.next()
	if connection == nil {
		return nil, errNoNode
	}
	began := time.Now()
	answer, err := connection.Post("/v1/decide", body)
	if err != nil {
		return nil, err
	}
	var decisions []decision
	if err := json.Unmarshal(answer, &decisions); err != nil || len(decisions) != n {
		return nil, fmt.Errorf("an answer is invalid: %.200s", answer)
	}
	degraded := slices.ContainsFunc(decisions, func(d decision) bool { return d.Degraded })
	c.misses.noteCall(began, degraded)
	l.calls.note(began, degraded)
	for i, d := range decisions {
		switch {
		case !d.Allowed || len(d.Buckets) != 1:
			return nil, fmt.Errorf("a request is refused or not counted: %.200s", answer)
		case action != "take":
		case d.Degraded:
			l.degraded[first+i].Add(1)
		default:
			l.exact[first+i].Add(1)
		}
	}
	return decisions, nil
}

// callers is the number of concurrent calls of takeAll.
const callers = 8

// takeAll takes a unit of each customer, with that many in a call.
func (c *cluster) takeAll(l *ledger, batch int) error {
	errs := make([]error, callers)
	var running sync.WaitGroup
	for i := range errs {
		running.Go(func() {
			caller := c.newCaller(i)
			defer caller.close()
			for first := i * batch; first < len(l.exact) && errs[i] == nil; first += callers * batch {
				_, errs[i] = caller.ask(l, "take", first, batch)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

// verify compares all counts with the ledger. No take may be under way.
func (c *cluster) verify(l *ledger) error {
	const batch = 100
	caller := c.newCaller(0)
	defer caller.close()
	wrong := 0
	for first := 0; first < len(l.exact); first += batch {
		decisions, err := caller.ask(l, "peek", first, batch)
		if err != nil {
			return err
		}
		for i, d := range decisions {
			if !l.allows(first+i, d.Buckets[0].Limit-d.Buckets[0].Remaining) {
				wrong++
			}
		}
	}
	if wrong > 0 {
		return fmt.Errorf("%d of %d counts of %s differ from the ledger", wrong, len(l.exact), l.bucket)
	}
	return nil
}
