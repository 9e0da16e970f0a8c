package nodes

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// editedCluster is a cluster with a monthly quota. Each node has its own policy file, snapshot and log.
type editedCluster struct {
	*nodetest.Cluster
	t   *testing.T
	dir string
}

const editedOrgs = 30

// startEdited starts the nodes a, b and c on 20 January, and uses 600 of each organisation's 1000.
func startEdited(t *testing.T) *editedCluster {
	c := &editedCluster{nodetest.Start(t, 0, nil, testclock.New()), t, t.TempDir()}
	c.on("01-20")
	for _, name := range []string{"a", "b", "c"} {
		c.start(name, "")
	}
	c.Decide(c.requests(`"cost":600`))
	return c
}

func (c *editedCluster) on(day string) {
	at, _ := time.Parse(time.DateOnly, "2026-"+day)
	c.Clock.Advance(at.Sub(c.Clock.Now()))
}

func (c *editedCluster) requests(members string) string {
	var all []string
	for org := range editedOrgs {
		all = append(all, fmt.Sprintf(`{"route":"GET /orgs/:org","params":{"org":"%d"},%s}`, org, members))
	}
	return "[" + strings.Join(all, ",") + "]"
}

func (c *editedCluster) write(name, fields string) {
	if !strings.Contains(fields, "key:") {
		fields = "key: [params.org], " + fields
	}
	path := filepath.Join(c.dir, name+".yaml")
	putFile(c.t, path+".new", "version: 1\nbuckets: {quota: {limit: 1000, period: month, counts: cost, "+fields+"}}\n"+
		"routes: {\"GET /orgs/:org\": [quota]}\nresponse: {headers: always}\n")
	if err := os.Rename(path+".new", path); err != nil {
		c.t.Fatal(err)
	}
}

func (c *editedCluster) start(name, fields string) *node.Node {
	c.write(name, fields)
	path := filepath.Join(c.dir, name)
	log, err := os.Create(path + ".log")
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { log.Close() })
	return c.Add(func(config *daemon.Config) {
		config.Name, config.PolicyFile, config.Snapshot, config.ForwardAuth = name, path+".yaml", path+".snapshot", true
		config.Log = slog.New(slog.NewTextHandler(log, nil))
	})
}

// stop stops nodes at the same time.
func (c *editedCluster) stop(names ...string) {
	stopped := make(chan error)
	c.Nodes = slices.DeleteFunc(c.Nodes, func(n *node.Node) bool {
		stops := slices.Contains(names, n.Self().Name)
		if stops {
			go func() { stopped <- n.Close(context.Background()) }()
		}
		return stops
	})
	for range names {
		if err := <-stopped; err != nil {
			c.t.Error(err)
		}
	}
}

func (c *editedCluster) post(n *node.Node, path, body string) string {
	_, answer := nodetest.ReadAnswer(c.HTTP.Post("http://"+n.Self().Admin+path, "application/json", strings.NewReader(body)))
	return answer
}

// expect waits until each node says for each organisation what is used, and when the period ends.
func (c *editedCluster) expect(when, want string) {
	c.t.Helper()
	var got string
	defer func() { same(c.t, when, got, want) }()
	for _, n := range c.Nodes {
		nodetest.Eventually(c.t, when, func() bool {
			for _, d := range nodetest.Parse[[]nodetest.Decision](c.t, c.post(n, "/v1/decide", c.requests(`"action":"peek"`))) {
				end := c.Clock.Now().Add(time.Duration(d.Buckets[0].ResetAfter) * time.Second)
				if got = fmt.Sprintf("%d until %s", d.Buckets[0].Used, end.UTC().Format("01-02T15")); got != want {
					return false
				}
			}
			return true
		})
	}
}

func (c *editedCluster) contains(what, text, want string) {
	c.t.Helper()
	if !strings.Contains(text, want) {
		c.t.Errorf("%s lacks %s:\n%s", what, want, text)
	}
}

func (c *editedCluster) logged(name, want string) {
	c.t.Helper()
	c.contains("the log of "+name, nodetest.ReadFile(c.t, filepath.Join(c.dir, name+".log")), want)
}

func TestEditedZoneOrStartRefillsNobody(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := startEdited(t)
	for _, edit := range []struct{ fields, want, notice string }{
		{"zone: Europe/Berlin", "600 until 01-31T23", "2026-01-31 23:00:00 UTC (period: month, zone: Europe/Berlin, starts: 1)"},
		{"starts: 15", "600 until 02-15T00", "2026-02-15 00:00:00 UTC (period: month, zone: UTC, starts: 15)"},
	} {
		for _, n := range c.Nodes {
			c.write(n.Self().Name, edit.fields)
			n.Reload()
			c.expect(edit.fields, edit.want)
			notice := "keeps its counts; its running period now ends at " + edit.notice
			c.contains("a second reload", c.post(n, "/v1/policy/reload", ""), `"warnings":["since 2026-01-20 00:00:00 UTC, \"quota\" `+notice+`"]`)
			c.logged(n.Self().Name, notice)
		}
	}

	c.on("02-14")
	n := c.Nodes[0]
	c.contains("inspect", c.post(n, "/v1/inspect", `{"route":"GET /orgs/:org","params":{"org":"1"}}`), `"used":600`)
	request, _ := http.NewRequest("GET", "http://"+n.Self().HTTP+"/v1/forward-auth/orgs/1", nil)
	request.Header.Set("X-Forwarded-For", "192.0.2.1")
	response, err := c.HTTP.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	same(t, "forward-auth", response.Header.Get("X-RateLimit-Remaining"), "399")
	c.Decide(c.requests(`"cost":500`))
	c.contains("why", c.post(n, "/v1/why", `{"params":{"org":"2"}}`), `"retry_after":86400`)
	c.on("02-15")
	c.expect("the next period", "0 until 03-15T00")

	c.write("a", "starts: 15, key: [params.org, route]")
	n.Reload()
	const refill = "begins anew: its key has changed from [params.org] to [params.org, route]"
	c.contains("a second reload", c.post(n, "/v1/policy/reload", ""), `"warnings":["since 2026-02-15 00:00:00 UTC, \"quota\" `+refill+`"]`)
	c.logged("a", `level=WARN msg="an edit of the policy makes a bucket begin anew" bucket=quota detail="`+refill)
}

func TestNodesThatStartLearnOfEdits(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := startEdited(t)
	c.stop("b", "c")
	c.start("d", "starts: 15")
	c.expect("new file and no snapshot", "600 until 02-15T00")
	c.on("02-07")
	c.start("e", "starts: 15")
	c.expect("a fresh node after the former end", "600 until 02-15T00")
	c.start("c", "")
	c.expect("old file and old snapshot", "600 until 02-15T00")
	c.logged("c", `level=WARN msg="a bucket counts by the calendar of other nodes`)
}

func TestEditsSurviveAStopOfAllNodes(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := startEdited(t)
	restart := func(day, fields string) {
		c.stop("a", "b", "c")
		c.on(day)
		for _, name := range []string{"a", "b", "c"} {
			c.start(name, fields)
		}
	}
	restart("01-21", "starts: 15")
	c.expect("edit during the stop", "600 until 02-15T00")
	c.on("02-01")
	for _, n := range c.Nodes {
		n.Limiter().Engine().CompareCalendars(t.Context()) // as nodes do every two seconds
	}
	restart("02-10", "starts: 15")
	c.expect("restart after the former end", "600 until 02-15T00")

	for _, n := range c.Nodes {
		same(t, "error", n.Kill(), nil)
	}
	c.Nodes = nil
	c.start("a", "starts: 15, key: [route]")
	c.logged("a", "begins anew: its key has changed from [params.org] to [route]")
}
