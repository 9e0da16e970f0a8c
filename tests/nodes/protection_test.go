package nodes

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// protected configures nodes to use the credentials.
func protected(p *nodetest.Credentials) func(*daemon.Config) {
	return func(c *daemon.Config) {
		c.Cluster = "weir"
		c.Credentials = node.CredentialFiles{
			Secret: p.Path("secret"), Tokens: p.Path("tokens"), Certificate: p.Path("cert"), Key: p.Path("cert"), CA: p.Path("ca"),
		}
	}
}

const slowBucket = "version: 1\nbuckets: {\"item::id\": {limit: 20, window: 10h, exempt_from_global: true}}\nroutes: {\"GET /items/:id\": [\"item::id\"]}\n"

// decideItems requests decisions about 100 buckets of slowBucket from a protected node. It counts
// the buckets by their remaining units.
func decideItems(p *nodetest.Credentials, client *http.Client, n *node.Node, action string) map[int64]int {
	p.T.Helper()
	requests := make([]string, 100)
	for i := range requests {
		requests[i] = fmt.Sprintf(`{"route":"GET /items/:id","params":{"id":"%d"},"caller":{"account":"%d"},"action":%q}`, i, i, action)
	}
	req, err := http.NewRequest(http.MethodPost, "https://"+n.Self().HTTP+"/v1/decide", strings.NewReader("["+strings.Join(requests, ",")+"]"))
	if err != nil {
		p.T.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+nodetest.DecideToken)
	req.Header.Set("Content-Type", "application/json")
	status, answer := nodetest.ReadAnswer(client.Do(req))
	if status != http.StatusOK {
		p.T.Fatalf("HTTP %d: %s", status, answer)
	}
	left := make(map[int64]int)
	for _, a := range nodetest.Parse[[]nodetest.Decision](p.T, answer) {
		if a.Degraded {
			p.T.Errorf("degraded: %+v", a)
		}
		left[a.Buckets[0].Remaining]++
	}
	return left
}

// Each node gets the new key, authority and certificate at another time. After each step all nodes
// answer with the right counts.
func TestNodesReplaceCredentialsWhileTheyRun(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	p, next := nodetest.NewCredentials(t), nodetest.NewAuthority(t)
	client := p.Client(p.CA, next)
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, slowBucket), nil, protected(p))
	decideItems(p, client, c.Nodes[0], "take")
	reload := func(what string) {
		t.Helper()
		for _, n := range c.Nodes {
			n.Reload()
			for i, n := range c.Nodes {
				same(t, fmt.Sprintf("%s: node %d", what, i), fmt.Sprint(decideItems(p, client, n, "peek")), "map[19:100]")
			}
		}
	}
	before, err := os.ReadFile(p.Path("secret"))
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(before), "\n") // a comment, the hash key, the key
	newKey := strings.Split(node.NewSecret(), "\n")[2]
	secret := func(keys ...string) []byte { return []byte(strings.Join(append(lines[:2:2], keys...), "\n")) }

	p.Write("secret", secret(lines[2], newKey))
	reload("accept the new key")
	p.Write("secret", secret(newKey, lines[2]))
	reload("use the new key")
	p.Write("secret", secret(newKey))
	reload("refuse the old key")
	p.Write("ca", append(p.CA.PEM(), next.PEM()...))
	reload("accept the new authority")
	p.Certify(next, "weir:weir", time.Hour)
	reload("use the new certificate")
	p.Write("ca", next.PEM())
	client.CloseIdleConnections()
	client = p.Client(next)
	reload("refuse the old authority")

	c.Add(protected(p)) // with the new credentials only
	same(t, "a node that joins", fmt.Sprint(decideItems(p, client, c.Nodes[3], "peek")), "map[19:100]")
}

// Strangers have no TLS, an invalid certificate, or a node with another secret or label.
func TestRefusesStrangers(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	p := nodetest.NewCredentials(t)
	log := new(nodetest.Output)
	c := nodetest.Start(t, 2, nodetest.ParsePolicy(t, slowBucket), nil, protected(p), func(c *daemon.Config) {
		c.Log = slog.New(slog.NewTextHandler(log, nil))
	})
	decideItems(p, p.Client(p.CA), c.Nodes[0], "take")
	for _, address := range []string{c.Nodes[0].Self().HTTP, c.Nodes[0].Self().Admin} {
		if status, answer := nodetest.Get(t, "http://"+address+"/healthz"); status == http.StatusOK {
			t.Errorf("plain HTTP is answered with %s", answer)
		}
	}

	// The hello of a node with another protocol, and without a secret.
	const hello = "\x00\x00\x00\x0f\x99\x01\x02\x01\xa4weir\xa1x\x05\xa0\x00\x01"
	say := func(conn net.Conn) string {
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(time.Minute))
		io.WriteString(conn, hello)
		answer, _ := io.ReadAll(conn) // the connection may end with an error
		return string(answer)
	}
	rpc := c.Nodes[0].Self().RPC
	other := nodetest.NewAuthority(t)
	for _, tt := range []struct {
		name    string
		ca      *nodetest.Authority
		uri     string
		lives   time.Duration
		refused bool
	}{
		{"a certificate but no key", p.CA, "weir:weir", time.Hour, false}, // passes TLS but not the handshake after it
		{"no certificate", nil, "", 0, true},
		{"an expired certificate", p.CA, "weir:weir", -time.Minute, true},
		{"another cluster's certificate", p.CA, "weir:other", time.Hour, true},
		{"a longer name", p.CA, "weir:weir2", time.Hour, true},
		{"no name", p.CA, "", time.Hour, true},
		{"another authority's certificate", other, "weir:weir", time.Hour, true},
	} {
		config := &tls.Config{InsecureSkipVerify: true}
		if tt.ca != nil {
			pair, err := tls.X509KeyPair(tt.ca.Issue(tt.uri, tt.lives))
			if err != nil {
				t.Fatal(err)
			}
			config.Certificates = []tls.Certificate{pair}
		}
		answer := ""
		if conn, err := tls.Dial("tcp", rpc, config); err == nil { // in TLS 1.3 the server refuses after the handshake
			answer = say(conn)
		}
		if refused := !strings.Contains(answer, "the client has protocol 2"); refused != tt.refused || strings.Contains(answer, "127.") {
			t.Errorf("%s: the node answers %q", tt.name, answer)
		}
	}
	conn, err := net.Dial("tcp", rpc)
	if err != nil {
		t.Fatal(err)
	}
	if answer := say(conn); strings.Contains(answer, "weir") {
		t.Errorf("without TLS the node answers %q", answer)
	}

	stranger := nodetest.NewCredentials(t)
	stranger.Write("ca", p.CA.PEM())
	for _, tt := range []struct{ name, secret, cluster string }{
		{"no secret", "", "weir"},
		{"another secret", stranger.Path("secret"), "weir"},
		{"another label", p.Path("secret"), "other"},
	} {
		stranger.Certify(p.CA, "weir:"+tt.cluster, time.Hour)
		config := daemon.Config{Config: node.Config{
			Policy: nodetest.ParsePolicy(t, slowBucket), Replicas: 1, Join: []string{c.Nodes[0].Self().Gossip, c.Nodes[1].Self().Gossip}, JoinTimeout: 300 * time.Millisecond,
		}}
		protected(stranger)(&config)
		config.Cluster, config.Credentials.Secret = tt.cluster, tt.secret
		n, err := daemon.Open(context.Background(), config)
		if err != nil {
			t.Fatal(err)
		}
		same(t, tt.name+": members", fmt.Sprint(len(n.Cluster().View().Members()), len(c.Nodes[0].Cluster().View().Members())), "1 2")
		t.Cleanup(func() { // it keeps trying until then
			if err := n.Kill(); err != nil {
				t.Error(err)
			}
		})
	}
	same(t, "afterwards", fmt.Sprint(decideItems(p, p.Client(p.CA), c.Nodes[1], "peek")), "map[19:100]")
	for _, message := range []string{
		"closed a connection that did not begin like that of a node; let only nodes reach the --rpc port", "refused the calls of a node with another secret or protocol", "gossip of another cluster is refused; nodes of one cluster have the same label",
		"gossip under another secret, or none, is refused; nodes of one cluster have the same secret",
	} {
		nodetest.Eventually(t, "a warning: "+message, func() bool { return strings.Contains(log.String(), fmt.Sprintf("msg=%q", message)) })
	}
}

func TestGoClientVerifiesProtectedNode(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	loopback, credentials := nodetest.NewLoopback(t), nodetest.NewCredentials(t)
	nodetest.Run(t, nil, loopback.Flags(1, credentials.Flags(true)...)...).AwaitReady()
	for _, c := range []struct{ scheme, token, remedy string }{
		{"https", nodetest.DecideToken, ""},
		{"https", "", "set Config.Token"},
		{"https", nodetest.MetricsToken, "set Config.Token"},
		{"http", nodetest.DecideToken, "must begin with https://"},
	} {
		config := weir.Config{Nodes: []string{c.scheme + "://" + loopback.At(1, 8080)}, Token: c.token, WhenAway: weir.Open, Timeout: time.Minute}
		config.TLS = credentials.Client(credentials.CA).Transport.(*http.Transport).TLSClientConfig
		config.TLS.ServerName = "weir.test"
		client, err := weir.New(config)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		err = client.Verify(t.Context())
		if (err == nil) != (c.remedy == "") || err != nil && !(errors.Is(err, weir.ErrSetup) && strings.Contains(err.Error(), c.remedy)) {
			t.Errorf("%v: %v", c, err)
		}
	}
}
