package nodes

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// adminGet returns the answer of a protected node's admin port.
func adminGet(p *nodetest.Credentials, client *http.Client, n *node.Node, path string) string {
	p.T.Helper()
	req, err := http.NewRequest(http.MethodGet, "https://"+n.Self().Admin+path, nil)
	if err != nil {
		p.T.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+nodetest.AdminToken)
	status, answer := nodetest.ReadAnswer(client.Do(req))
	if status != http.StatusOK {
		p.T.Fatalf("%s: %d %s", path, status, answer)
	}
	return answer
}

// shownFaults returns the faults that the node lists, a line for each.
func shownFaults(p *nodetest.Credentials, client *http.Client, n *node.Node) string {
	p.T.Helper()
	var answer struct {
		Faults []struct{ Member, Kind, Text string }
	}
	if err := json.Unmarshal([]byte(adminGet(p, client, n, "/v1/cluster")), &answer); err != nil {
		p.T.Fatal(err)
	}
	var lines []string
	for _, f := range answer.Faults {
		lines = append(lines, fmt.Sprintf("%s: %s %s", f.Kind, f.Member, f.Text))
	}
	return strings.Join(lines, "\n")
}

// expiryOf returns when the certificate in the file expires.
func expiryOf(p *nodetest.Credentials) time.Time {
	p.T.Helper()
	block, _ := pem.Decode([]byte(nodetest.ReadFile(p.T, p.Path("cert"))))
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		p.T.Fatal(err)
	}
	return cert.NotAfter
}

// The second of three nodes has one fault after the other. All nodes show it, but only that node
// counts it and logs it.
func TestAllNodesShowAFaultUntilItIsMended(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	p := nodetest.NewCredentials(t)
	own := &nodetest.Credentials{T: t, Dir: t.TempDir(), CA: p.CA} // of the second node, with the same content
	for _, name := range []string{"secret", "tokens", "cert", "ca"} {
		own.Write(name, []byte(nodetest.ReadFile(t, p.Path(name))))
	}
	own.Write("policy", []byte(slowBucket))
	var ahead atomic.Int64 // clock of the second node
	log := new(nodetest.Output)
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, slowBucket), nil, protected(p), func(c *daemon.Config) { c.Name = "one" })
	two := c.Add(protected(own), func(c *daemon.Config) {
		c.Name, c.PolicyFile, c.Log = "two", own.Path("policy"), slog.New(slog.NewTextHandler(log, nil))
		c.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	c.Add(protected(p), func(c *daemon.Config) { c.Name = "three" })
	client := p.Client(p.CA)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the first node shows %q, the log of the second one is\n%s", shownFaults(p, client, c.Nodes[0]), log)
		}
	})

	// write returns a function that writes a file of the second node.
	write := func(name, text string) func() { return func() { own.Write(name, []byte(text)) } }
	const policyRefused = "two refused its policy file and goes on with the old one. It will not start again until this is fixed: "
	for _, f := range []struct {
		kind        string
		plant, mend func()
		want        string
	}{
		{
			"policy", write("policy", "version: 2\n"), write("policy", slowBucket),
			policyRefused + "DIR/policy:1: version is 2; write version: 1",
		},
		{
			"policy", func() { os.Remove(own.Path("policy")) }, write("policy", slowBucket),
			policyRefused + "open DIR/policy: no such file or directory",
		},
		{
			"credentials", write("tokens", "# none\nadmin secret\n"), write("tokens", nodetest.ReadFile(t, p.Path("tokens"))),
			"two refused a new secret, tokens or certificate file and goes on with the old ones. After a restart it cannot return until this is fixed: " +
				"DIR/tokens: line 2: the token has 6 bytes; write 16 to 512, such as openssl rand -hex 32 prints",
		},
		{
			"certificate", func() { own.Certify(p.CA, "weir:weir", 13*24*time.Hour) }, func() { own.Certify(p.CA, "weir:weir", 15*24*time.Hour) },
			"two has a certificate that expires at EXPIRY. Then new TLS connections to it fail, and it does not start again. Replace DIR/cert; the node loads it within seconds",
		},
		{
			"clock", func() { ahead.Store(int64(-time.Hour)) }, func() { ahead.Store(0) },
			"two has a clock that is 1h0m0s behind those of most other members, so it names wrong times, as in X-RateLimit-Reset. Set it by NTP",
		},
	} {
		f.plant()
		two.Reload() // it would look at its files within some seconds
		want := strings.NewReplacer("DIR", own.Dir, "EXPIRY", expiryOf(own).UTC().Format("2006-01-02 15:04:05 UTC")).Replace(f.want)
		for _, n := range c.Nodes {
			nodetest.Eventually(t, n.Self().Name+" shows: "+want, func() bool { return shownFaults(p, client, n) == f.kind+": "+want })
			metric := fmt.Sprintf("weir_fault{kind=%q} 0\n", f.kind)
			if n == two {
				metric = fmt.Sprintf("weir_fault{kind=%q} 1\n", f.kind)
			}
			if !strings.Contains(adminGet(p, client, n, "/metrics"), metric) {
				t.Errorf("%s: its metrics lack %s", n.Self().Name, metric)
			}
		}
		// The log has only the first estimate of a clock's offset, which includes the delay of a message.
		logged := regexp.MustCompile(`\b(59m|1h0m)\d+s behind`).ReplaceAllString(log.String(), "1h0m0s behind")
		// That estimate rests on one member if the other one answers late.
		logged = strings.Replace(logged,
			"that of the other member, so one of the two names wrong times, as in X-RateLimit-Reset. Set both clocks by NTP",
			"those of most other members, so it names wrong times, as in X-RateLimit-Reset. Set it by NTP", 1)
		if line := fmt.Sprintf("level=ERROR msg=%q fault=%s\n", strings.Replace(want, "two", "this node", 1), f.kind); !strings.Contains(logged, line) {
			t.Errorf("the log lacks the line %s in\n%s", line, log)
		}
		f.mend()
		two.Reload()
		for _, n := range c.Nodes {
			nodetest.Eventually(t, "no node shows a fault", func() bool { return shownFaults(p, client, n) == "" })
		}
	}
	if metric := fmt.Sprintf("weir_certificate_expiry_timestamp_seconds %v\n", float64(expiryOf(own).Unix())); !strings.Contains(adminGet(p, client, two, "/metrics"), metric) {
		t.Errorf("the metrics lack %s", metric)
	}

	snapshot := filepath.Join(own.Dir, "snapshot")
	own.Write("snapshot", []byte("damaged"))
	c.Add(protected(p), func(c *daemon.Config) { c.Name, c.Snapshot = "four", snapshot })
	want := "snapshot: four cannot use its snapshot " + snapshot +
		" (damaged snapshot: 7 bytes), and saves nothing over it. " +
		"If you have an intact copy of the snapshot, stop the node, put the copy there and start it " +
		"(to keep the changes since its start, restart one node at a time, " +
		"or on a single node run weir backup before and weir restore afterwards). " +
		"Otherwise move the file aside, which loses the counts and blocks that no other node or backup has; the node then saves again. " +
		"If no other node has them, restart it after that, and run weir restore with your last backup"
	for _, n := range c.Nodes { // they may still be connecting to the new node
		nodetest.Eventually(t, n.Self().Name+" shows: "+want, func() bool { return shownFaults(p, client, n) == want })
	}
}
