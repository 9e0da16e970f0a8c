package rpc

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"weir/leaky"
)

// These constants limit requests. The longest reply takes less than 800 kB, so every request within the limits fits into a frame,
// and so does its reply.
const (
	// MaxChecks is the most checks in all groups of a request together.
	MaxChecks = 8192
	MaxGroups = 2048
	// MaxName is the most bytes of a node's name, and of a query's subject.
	MaxName = 256
	// MaxQuery is the most bytes of a query's text, and of its answer.
	MaxQuery = MaxFrame - 1024
)

const (
	// maxText is the most bytes of an error's text.
	maxText = 1024

	// minCheck is the fewest bytes of a check: an array, its numbers, and a window of at least 1 ms.
	minCheck  = 12
	minResult = 5
)

var (
	errKind = errors.New("unexpected kind of frame")
	errZero = errors.New("is 0")
)

// DecideRequest asks a node to decide groups of checks. It may be empty, to measure the
// connection and the clocks.
type DecideRequest struct {
	// Hop is 0 if the receiver may answer with the name of the holder. From 1 on, the receiver itself passes on the groups that
	// it does not hold, with Hop raised by 1.
	Hop uint8
	// Action says what to do with all groups, such as to take, peek or refund.
	Action leaky.Action
	// Failed is the node whose failure has made the sender ask this one, or the zero Node. If that node holds the partition, its
	// replica may take over.
	Failed Node

	// Groups are independent of each other. None is empty.
	Groups [][]leaky.Check
}

// fits reports whether the request is within the limits.
func (r *DecideRequest) fits() bool {
	checks := 0
	for _, group := range r.Groups {
		checks += len(group)
	}
	return checks <= MaxChecks && len(r.Groups) <= MaxGroups
}

// DecideReply holds a result for each group of the request.
type DecideReply struct {
	Groups []GroupResult
}

// GroupResult is the result of one group.
type GroupResult struct {
	// NotHolder says that the node has decided nothing, so the caller must ask another one.
	NotHolder bool
	// Degraded says that a failure may have affected the results. With NotHolder, it says that a silent node may have taken the units.
	Degraded bool
	// Holder is the name of the node to ask instead. It is empty without NotHolder, or if the node knows of none.
	Holder string
	// Results holds a result for each check, in order. Takes may end with the first
	// refused check.
	Results []leaky.Result
}

// Add appends an empty result and returns it. Its Results may have capacity left from an
// earlier reply, so the caller should append to them.
func (r *DecideReply) Add() *GroupResult {
	n := len(r.Groups)
	if n == cap(r.Groups) {
		r.Groups = append(r.Groups, GroupResult{})
	}
	r.Groups = r.Groups[:n+1]
	g := &r.Groups[n]
	*g = GroupResult{Results: g.Results[:0]}
	return g
}

// reset empties the reply. It keeps the memory, unless that is large.
func (r *DecideReply) reset() {
	const keep = 32
	for i := range r.Groups {
		if cap(r.Groups[i].Results) > keep {
			r.Groups[i].Results = nil
		}
	}
	r.Groups = grow(r.Groups, 0)
}

// answers returns an error if the reply's groups and results do not match the request.
func (r *DecideReply) answers(req *DecideRequest) error {
	if len(r.Groups) != len(req.Groups) {
		return fmt.Errorf("results of %d groups, not %d", len(r.Groups), len(req.Groups))
	}
	for i := range r.Groups {
		g, checks := &r.Groups[i], len(req.Groups[i])
		n := len(g.Results)
		refused := n > 0 && !g.Results[n-1].Allowed
		switch {
		case g.NotHolder && n == 0:
		case !g.NotHolder && (n == checks || n < checks && refused && req.Action == leaky.Take):
		default:
			return fmt.Errorf("%d results for %d checks", n, checks)
		}
	}
	return nil
}

func (e *encoder) request(id uint64, req *DecideRequest) {
	e.begin(7, kindRequest)
	e.uint(id)
	e.uint(uint64(req.Hop))
	e.uint(uint64(req.Action))
	e.node(req.Failed)
	e.array(len(req.Groups))
	for _, group := range req.Groups {
		e.array(len(group))
		for i := range group {
			if c := &group[i]; c.Penalty == nil {
				e.plainCheck(c)
			} else {
				e.penaltyCheck(c)
			}
		}
	}
	e.end()
}

// job is a request that a server answers, with its reply. The next request reuses the memory.
type job struct {
	request DecideRequest
	// checks has the checks of all groups. The groups of request are slices of it.
	checks []leaky.Check
	reply  DecideReply
}

// request reads what follows the id.
func (d *decoder) request(j *job) error {
	j.request.Hop = uint8(d.uint("hop", math.MaxUint8))
	j.request.Action = leaky.Action(d.uint("action", uint64(leaky.Renew)))
	j.request.Failed = d.node("failed")
	n := d.array("groups", 0, MaxGroups, 1+minCheck)
	j.request.Groups = grow(j.request.Groups, n)
	j.checks = grow(j.checks, min(MaxChecks, d.left()/minCheck))
	for range n {
		from := len(j.checks)
		for range d.array("checks", 1, MaxChecks-from, minCheck) {
			j.checks = append(j.checks, leaky.Check{})
			d.check(&j.checks[len(j.checks)-1])
		}
		if d.err != nil {
			return d.err
		}
		j.request.Groups = append(j.request.Groups, j.checks[from:len(j.checks):len(j.checks)])
	}
	return d.done()
}

// beginReply begins the answer to a request or query. With a code other than 0 the text
// of the error follows.
func (e *encoder) beginReply(id uint64, clock int64, code Code) {
	e.begin(5, kindReply)
	e.uint(id)
	e.uint(uint64(clock))
	e.uint(uint64(code))
}

func (e *encoder) reply(id uint64, clock int64, reply *DecideReply) {
	e.beginReply(id, clock, 0)
	e.array(len(reply.Groups))
	for i := range reply.Groups {
		g := &reply.Groups[i]
		e.array(3)
		e.flags(g.NotHolder, g.Degraded)
		e.text(g.Holder, MaxName)
		e.array(len(g.Results))
		for j := range g.Results {
			r := &g.Results[j]
			e.array(4)
			e.flags(r.Allowed, r.Never, r.NoCapacity, r.ShadowRefused, r.Remaining < 0, r.Remedy == leaky.Stored, r.Remedy == leaky.Queued)
			e.uint(uint64(max(r.Remaining, -r.Remaining)))
			e.uint(uint64(r.RetryAfter))
			e.uint(uint64(r.ResetAfter))
		}
	}
	e.end()
}

// reply reads what follows the code, into the memory that the reply has.
func (d *decoder) reply(reply *DecideReply) error {
	reply.reset()
	for range d.array("groups", 0, MaxGroups, 4) {
		g := reply.Add()
		d.array("group", 3, 3, 1)
		d.flags("flags", &g.NotHolder, &g.Degraded)
		g.Holder = d.text("holder", MaxName)
		n := d.array("results", 0, MaxChecks, minResult)
		g.Results = slices.Grow(g.Results, n)
		for range n {
			g.Results = append(g.Results, d.result())
		}
		if d.err != nil {
			return d.err
		}
	}
	return d.done()
}

func (d *decoder) result() (r leaky.Result) {
	d.array("result", 4, 4, 1)
	var negative, stored, queued bool
	d.flags("flags", &r.Allowed, &r.Never, &r.NoCapacity, &r.ShadowRefused, &negative, &stored, &queued)
	r.Remedy = cmp.Or(leaky.Stored.If(stored), leaky.Queued.If(queued))
	r.Remaining = int64(d.uint("remaining", maxInt64))
	if negative {
		r.Remaining = -r.Remaining
	}
	r.RetryAfter = time.Duration(d.uint("retry after", maxInt64))
	r.ResetAfter = time.Duration(d.uint("reset after", maxInt64))
	return r
}
