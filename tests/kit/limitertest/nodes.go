package limitertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster"
	"weir/limiter"
	"weir/limiter/customers/preview"
	"weir/policy"
	"weir/ring"
	"weir/rpc"
	"weir/shard"
	"weir/tests/kit/fabric"
	"weir/tests/kit/testclock"
)

// Plans is the policy of an API that sells quotas to organisations.
const Plans = `
version: 1
buckets:
  monthly: {limit: 100, period: month, counts: cost, key: [params.org], flags: {PRO: 1000}, report: true, notify: [80%, 100%]}
  plain: {limit: 100, period: month, counts: cost, key: [params.org]}
  daily: {limit: 100, period: day, counts: cost, key: [params.org]}
  seats: {limit: 10, period: month, key: [params.org, caller], flags: {PRO: 20}, report: true}
  user: {limit: 2, window: 1h, flags: {PRO: 3}}
routes: {GET /: [user, monthly]}
`

// Posts returns a policy with one bucket named posts, which counts a cost.
func Posts(fields string) string {
	return "version: 1\nbuckets: {posts: {counts: cost, key: [params.org], " + fields + "}}"
}

// AsPro is the field of a request whose caller has the plan PRO.
const AsPro = `"caller":{"flags":["PRO"]}`

// Org returns an organisation.
func Org(name string) limiter.Subject { return limiter.Subject{Param: "org", Value: name} }

// Config describes [Nodes].
type Config struct {
	Policy *policy.Policy
	Names  []string           // default: a, b and c
	Room   func() *shard.Room // default: unbounded
	Memory map[string]int64   // in bytes, by name; default: unknown
	Silent string             // the node that answers no queries about calendars and names

	// Replicas is the number of replicas of each partition, 0 or 1.
	Replicas int

	// Primary is the name of the primary. If it is empty, the ring places the partitions.
	Primary string

	// Delay is that of the network. It may be nil.
	Delay func(from, to string) time.Duration

	// DecidingClock returns the time by which a node's counts drain, in nanoseconds. If it is nil, that is [Nodes].Clock.
	DecidingClock func(node string) int64

	// BeforeOpen is called with each cluster before it serves other nodes. It may be nil.
	BeforeOpen func(*cluster.Cluster, *testclock.Clock)
}

// Nodes are limiters of one cluster. Their wall clock begins on 1 January 2026.
type Nodes struct {
	T        *testing.T
	Clock    *testclock.Clock
	Network  *fabric.Network
	Limiters []*limiter.Limiter
	Clusters []*cluster.Cluster  // with the same indexes
	Notify   func(limiter.Event) // gets the notices of all; it may be nil

	turn    int
	gossips []*gossip // with the same indexes
}

// StartNodes starts nodes in a bubble of package synctest.
func StartNodes(t *testing.T, config Config) *Nodes {
	n := &Nodes{T: t, Clock: testclock.New(), Network: fabric.New()}
	n.Network.Delay = config.Delay
	if config.Names == nil {
		config.Names = []string{"a", "b", "c"}
	}
	var members []ring.Member
	for _, name := range config.Names {
		members = append(members, ring.Member{Name: name, Boot: 1, State: ring.Active, RPC: name + ":1", Policy: name})
	}
	for _, m := range members {
		n.open(&config, m, ring.NewView(members))
	}
	for i, c := range n.Clusters {
		check(t, c.AwaitOwn(t.Context()))
		if c.Self() != config.Silent {
			n.Limiters[i].Engine().LearnCalendars(t.Context())
		}
	}
	return n
}

func (n *Nodes) open(config *Config, m ring.Member, view *ring.View) {
	var room *shard.Room
	if config.Room != nil {
		room = config.Room()
	}
	clock := n.Clock.Nanoseconds
	if config.DecidingClock != nil {
		clock = func() int64 { return config.DecidingClock(m.Name) }
	}
	members := newGossip(view)
	n.gossips = append(n.gossips, members)
	c := cluster.New(cluster.Config{
		RPC:     rpc.Config{Self: rpc.Node{Name: m.Name, Boot: 1}, Clock: clock, Dial: n.Network.Dialer(m.Name), Primary: config.Primary},
		Members: members, Wall: n.Clock.Now, Room: room, Replicas: config.Replicas,
	})
	c.Records().Memory().SetOwn(config.Memory[m.Name])
	l, err := limiter.New(limiter.Config{Policy: config.Policy, Keys: Keys, Cluster: c, Now: n.Clock.Now, Notify: func(e limiter.Event) {
		if n.Notify != nil {
			n.Notify(e)
		}
	}})
	check(n.T, err)
	if m.Name == config.Silent {
		for _, subject := range []string{"calendars", "calendars-digest", "names.propose", "names.admit", "names.dropped", "names.settle"} {
			c.HandleQueries(subject, func(context.Context, string) (string, error) { return "", errors.ErrUnsupported })
		}
	}
	if config.BeforeOpen != nil {
		config.BeforeOpen(c, n.Clock)
	}
	c.Open(n.Network.Listen(m.RPC))
	n.T.Cleanup(func() { c.Close() })
	n.Limiters = append(n.Limiters, l)
	n.Clusters = append(n.Clusters, c)
}

// WithPlans runs f on three nodes with the policy [Plans]. A capacity for buckets of 0 is unbounded.
func WithPlans(t *testing.T, capacity int64, f func(*testing.T, *Nodes)) {
	synctest.Test(t, func(t *testing.T) {
		f(t, StartNodes(t, Config{Policy: Parse(t, Plans), Room: func() *shard.Room { return shard.NewRoom(capacity) }}))
	})
}

// WithBuckets runs f on three nodes whose policy has these lines of YAML as its buckets.
func WithBuckets(t *testing.T, buckets string, f func(*testing.T, *Nodes)) {
	synctest.Test(t, func(t *testing.T) {
		f(t, StartNodes(t, Config{Policy: Parse(t, "version: 1\nbuckets:\n"+buckets)}))
	})
}

// On moves the clock to a day such as 01-20, and lets the nodes drop expired counters.
func (n *Nodes) On(day string) {
	at, _ := time.Parse(time.DateOnly, "2026-"+day)
	n.Clock.Advance(at.Sub(n.Clock.Now()))
	time.Sleep(11 * time.Second)
}

// Next returns the limiters in turn. The other methods ask the next one.
func (n *Nodes) Next() *limiter.Limiter {
	n.turn++
	return n.Limiters[n.turn%len(n.Limiters)]
}

// Edit loads a policy on all nodes.
func (n *Nodes) Edit(rules string) {
	n.T.Helper()
	for _, l := range n.Limiters {
		l.SetPolicy(Parse(n.T, rules))
	}
}

// Decide asks about the bucket of an organisation. The request has these further fields in JSON.
func (n *Nodes) Decide(bucket, org, fields string) limiter.Decision {
	n.T.Helper()
	var request policy.Request
	text := fmt.Sprintf(`{"buckets":[%q],"params":{"org":%q},"locale":"en-US"%s}`, bucket, org, strings.TrimSuffix(","+fields, ","))
	check(n.T, json.Unmarshal([]byte(text), &request))
	d, err := n.Next().Decide(n.T.Context(), &request)
	check(n.T, err)
	return d
}

// Ask is [Nodes.Decide] with a result such as "5/100 until 02-01 00:00".
func (n *Nodes) Ask(bucket, org, fields string) string {
	n.T.Helper()
	d := n.Decide(bucket, org, fields)
	if len(d.Results) == 0 {
		return string(d.Reason)
	}
	r := d.Results[0]
	text := fmt.Sprintf("%d/%d until %s", Spent(r), r.Limit, n.Clock.Now().Add(r.ResetAfter).Round(time.Minute).UTC().Format("01-02 15:04"))
	return strings.TrimSpace(string(d.Reason) + " " + text)
}

// Spent returns the units that the bucket of a result holds.
func Spent(r limiter.Result) int64 { return r.Limit - r.Remaining + r.Debt }

// Take sends so many requests as [Nodes.Decide] does, and returns how many were allowed.
func (n *Nodes) Take(requests int, bucket, org, fields string) (allowed int) {
	for range requests {
		if d := n.Decide(bucket, org, fields); d.Allowed() {
			allowed++
		}
	}
	return allowed
}

// Set sets an override, by default of the organisation acme.
func (n *Nodes) Set(o limiter.Override) {
	n.T.Helper()
	if o.Subject == (limiter.Subject{}) {
		o.Subject = Org("acme")
	}
	_, err := n.Next().SetOverrides(n.T.Context(), "anna", o)
	check(n.T, err)
}

// Preview returns what overrides would do.
func (n *Nodes) Preview(list ...limiter.Override) *preview.Effect {
	n.T.Helper()
	e, err := n.Next().PreviewOverrides(n.T.Context(), list...)
	check(n.T, err)
	return e
}

// Usage returns a list of usage with rows such as "[org:acme] 5/100 01-01 to 02-01", or its error.
func (n *Nodes) Usage(q limiter.UsageQuery) string {
	list, err := n.Next().Usage(n.T.Context(), q)
	if err != nil {
		return err.Error()
	}
	var rows []string
	for i := range list.Len() {
		u, _ := list.At(i)
		rows = append(rows, fmt.Sprintf("%s %d/%d %s to %s", strings.TrimPrefix(fmt.Sprint(u.Key), "map"), u.Used, u.Limit, u.Starts.Format("01-02"), u.Ends.Format("01-02")))
	}
	if list.Unread > 0 {
		rows = append(rows, fmt.Sprint(list.Unread, " unread"))
	}
	return strings.Join(rows, "; ")
}

// DecideText decides a request of the account 1 with these fields of JSON. It must be valid.
func DecideText(t *testing.T, l *limiter.Limiter, fields string) limiter.Decision {
	t.Helper()
	var request policy.Request
	check(t, json.Unmarshal([]byte(`{"caller":{"account":"1"},`+fields+"}"), &request))
	d, err := l.Decide(t.Context(), &request)
	check(t, err)
	return d
}
