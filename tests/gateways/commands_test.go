package gateways

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// onCall is a cluster of three nodes with disks, as an operator sees it.
type onCall struct {
	*fleet
	dir string
}

// startAll starts the nodes, with what their disks have.
func (o onCall) startAll() {
	for node := 1; node <= 3; node++ {
		o.Show(node, o.Launch(node, "--name", fmt.Sprint("weir-", node), "--snapshot", filepath.Join(o.dir, fmt.Sprint(node)), "--join-timeout", "200ms"))
	}
	for node := 1; node <= 3; node++ {
		o.Shown[node].AwaitReady()
	}
	o.AwaitAgreement(3, 1, 2, 3)
}

var instants = regexp.MustCompile(`\d{4}-\d\d-\d\d[ T][\d:]+( UTC|Z)`)

// weir runs a command against a node, and returns its exit status and its output without dates.
func (o onCall) weir(node int, args string) string {
	env := []string{"TZ=UTC", "WEIR_TIMEOUT=1m", "WEIR_ADMIN=" + o.Net.At(node, 8081), "WEIR_HTTP=" + o.Net.At(node, 8080)}
	p := nodetest.Run(o.T, env, strings.Fields(args)...)
	return instants.ReplaceAllString(fmt.Sprintf("%d %s%s", p.Wait(), p.Stdout, p.Stderr), "DATE")
}

func firstLine(text string) string { return splitLines(text)[0] }

func TestEachTaskOnCallTakesOneCommand(t *testing.T) {
	needs(t, "nginx")
	t.Parallel()
	// The customers' month has begun about two weeks ago, so it does not end during the test.
	day := fmt.Sprint((time.Now().UTC().Day()+13)%28 + 1)
	rules := tempFile(t, "limits.yaml", "version: 1\nbuckets: {monthly: {limit: 5000, period: month, key: [params.org], report: true}}\n"+
		"routes: {\"GET /orgs/:org\": [monthly]}\n")
	o := onCall{newFleet(t, 0), t.TempDir()}
	o.Args = []string{"--policy", rules, "--forward-timeout", "5s", "--forward-auth"}
	o.startAll()
	for org, used := range map[string]string{"acme": "5,000", "globex": "4,100", "initech": "10"} {
		same(t, "charge", firstLine(o.weir(1, "decide --action charge --bucket monthly --billing-day "+day+" --param org="+org+" --cost "+used)),
			"0 org="+org+": charged "+used+"; "+used+" of 5,000 used in monthly")
	}
	nginx, p := proxyKinds()["nginx"], &proxied{t: t, net: nodetest.NewLoopback(t)}
	var hosts []string
	for node := 1; node <= 3; node++ {
		hosts = append(hosts, strings.TrimSuffix(o.Net.At(node, 0), ":0"))
	}
	p.start(nginx, hosts, nginx.patient)

	const refused = "1 org=acme is limited now: refused by bucket monthly, with 5,000 of 5,000 used, until DATE"
	same(t, "refused by nginx", fmt.Sprint(p.count(3, http.StatusTooManyRequests, 20, "/orgs/acme")), "3")
	same(t, "why is acme refused?", firstLine(o.weir(2, "why --param org=acme")), refused)

	// A Monday in two to eight days: neither a moment away, nor after the end of that month.
	monday := time.Now().UTC().AddDate(0, 0, 8-int(time.Now().UTC().Weekday())).Format(time.DateOnly)
	same(t, "10,000 more until Monday", firstLine(o.weir(3, "override set --param org=acme --name launch --extra monthly=10,000 --until "+monday)),
		`0 The override "launch" of org=acme is set`)
	for node := 1; node <= 3; node++ {
		eventually(t, "the node has the extra", func() bool {
			return strings.HasPrefix(o.weir(node, "why --param org=acme"), "0 org=acme is not limited now.")
		})
	}
	same(t, "admitted by nginx", fmt.Sprint(p.count(3, http.StatusOK, 20, "/orgs/acme")), "3")

	const export = `0 bucket,params.org,used,limit,starts,ends
monthly,globex,4100,5000,DATE,DATE
monthly,acme,5003,15000,DATE,DATE
monthly,initech,10,5000,DATE,DATE
`
	eventually(t, "the node has all names", func() bool { return strings.Count(o.weir(2, "usage --csv"), "\n") == 4 })
	same(t, "export this month", o.weir(2, "usage monthly --csv"), export)
	same(t, "who is above 80%?", o.weir(2, "usage monthly --above 80%"), `0 BUCKET   CUSTOMER     USED  LIMIT  FULL  FROM                  UNTIL
monthly  org=globex  4,100  5,000   82%  DATE  DATE
`)

	o.weir(1, "decide --action charge --bucket monthly --param org=acme --cost 9997")
	for node := 1; node <= 3; node++ {
		o.Leave(node)
	}
	o.startAll()
	why := splitLines(o.weir(3, "why --param org=acme"))
	same(t, "why after a restart", strings.Join(why[:min(4, len(why))], "\n"), strings.ReplaceAll(refused, "5,000", "15,000")+`

BUCKET     USED   LIMIT  ALL BACK BY           LIMIT FROM
monthly  15,000  15,000  DATE  5,000 from policy + 10,000 from override "launch" until DATE`)

	o.Kill(2)
	eventually(t, "weir status names the node that is down", func() bool {
		status := o.weir(1, "status")
		return status[0] == '1' && regexp.MustCompile(`weir-2 .*failed`).MatchString(status)
	})
}
