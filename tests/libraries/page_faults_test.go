package libraries

import (
	"fmt"
	"math"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/httpfront/activity"
	weirnode "weir/node"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"

	"github.com/chromedp/chromedp"
)

const ordinaryLimits = `
version: 1
buckets:
  reads:   {limit: 600, window: 1m}
  writes:  {limit: 120, window: 1m}
  exports: {limit: 10, window: 1h, key: [params.org]}
  monthly: {limit: 5000, period: month, key: [params.org], counts: cost, flags: {PRO: 50_000}, report: true}
routes:
  POST /chat: [monthly]
  POST /channels/:channel_id/messages: [writes]
  POST /exports: [exports]
  "*": [reads]
`

// scene is a cluster of which a browser shows the page of the first node. The nodes run in the process
// of the test, where a clock can run ahead: with -pictures the page shows ten minutes of history.
type scene struct {
	*fleet
	b       *browser
	callers *traffic
	files   *nodetest.Credentials // and policy-1, cert-1 and so on for each node
	nodes   *nodetest.Cluster
	past    atomic.Int64 // what stopped clocks show, in Unix nanoseconds; 0: they run
}

// scene starts the nodes weir-1 to weir-n. The functions may change the configuration of each.
func (b *browser) scene(t *testing.T, n int, change ...func(*daemon.Config)) *scene {
	t.Helper()
	b.t = t
	s := &scene{fleet: newFleet(t, 0), b: b, files: nodetest.NewCredentials(t)}
	s.callers = newTraffic(s.fleet)
	s.files.Dir = t.TempDir()
	s.files.Write("ca", s.files.CA.PEM())
	s.Web, s.HTTP = "https", s.files.Client(s.files.CA)
	if *pictures != "" {
		s.past.Store(time.Now().Add(-10 * time.Minute).UnixNano())
	}
	s.nodes = nodetest.Start(t, 1, nodetest.ParsePolicy(t, ordinaryLimits), nil, append([]func(*daemon.Config){s.configure}, change...)...)
	if *pictures != "" {
		s.remember()
	}
	for range n - 1 {
		s.nodes.Add(append([]func(*daemon.Config){s.configure}, change...)...)
	}
	if *pictures != "" {
		t.Cleanup(s.callers.Steady())
	}
	b.size(1040, 870)
	b.do(chromedp.Navigate("https://" + s.Net.At(1, 8081) + "/"))
	soon(b, "the page has data", func(selector string) string {
		return fmt.Sprint(seen[int](b, "document.querySelectorAll('"+selector+"').length") > 0)
	}, "#verdict li", "true")
	return s
}

// configure configures the next node.
func (s *scene) configure(c *daemon.Config) {
	node := len(s.Shown) + 1
	s.Show(node, nil)
	at := func(name string) string { return s.files.Path(fmt.Sprint(name, "-", node)) }
	c.Name, c.Cluster, c.PolicyFile = fmt.Sprint("weir-", node), "production", at("policy")
	s.files.Write(filepath.Base(c.PolicyFile), c.Policy.Source())
	s.certify(node, 365*24*time.Hour)
	c.Credentials = weirnode.CredentialFiles{Certificate: at("cert"), Key: at("cert"), CA: s.files.Path("ca")}
	c.HTTP, c.Admin, c.Gossip, c.RPC = s.Net.At(node, 8080), s.Net.At(node, 8081), s.Net.At(node, 7946), s.Net.At(node, 7947)
	c.Now = func() time.Time {
		if past := s.past.Load(); past > 0 {
			return time.Unix(0, past)
		}
		return time.Now()
	}
}

// certify replaces the certificate of a node.
func (s *scene) certify(node int, lives time.Duration) {
	cert, key := s.files.CA.Issue("weir:production", lives)
	s.files.Write(fmt.Sprint("cert-", node), append(cert, key...))
}

// remember fills the history of the first node until the present, and starts the clocks.
func (s *scene) remember() {
	for s.past.Load() < time.Now().UnixNano() {
		for range 30 {
			s.callers.Call(1, 150+int(40*math.Sin(time.Duration(s.past.Load()-time.Now().UnixNano()).Minutes())))
		}
		s.past.Add(int64(activity.Step))
		s.Get(s.Net.At(1, 8081) + "/v1/activity") // ends the step
	}
	s.past.Store(0)
}

// process starts one more node, as a process.
func (s *scene) process(node int) *nodetest.Process {
	s.T.Helper()
	p := s.Launch(node, "--name", fmt.Sprint("weir-", node), "--cluster", "production", "--policy", s.files.Path("policy-1"),
		"--tls-cert", s.files.Path("cert-1"), "--tls-key", s.files.Path("cert-1"), "--tls-ca", s.files.Path("ca"))
	p.AwaitReady()
	s.Show(node, p)
	return p
}

// post posts a body to a port of a node.
func (s *scene) post(node, port int, path, body string) {
	s.T.Helper()
	if status, text := nodetest.ReadAnswer(s.Send("POST", s.Net.At(node, port)+path, strings.NewReader(body))); status != 200 {
		s.T.Fatal(status, text)
	}
}

var changing = regexp.MustCompile(`\d+-\d+-\d+ \d+:\d+:\d+ UTC|\b\d\d:\d\d(:\d\d)?\b|[\d.]+\x{a0}(s|min|%)`)

// says waits until an element has that text, in which N stands for times, durations and shares.
func (s *scene) says(selector, text string) {
	s.b.t.Helper()
	soon(s.b, "the page explains", func(string) string {
		return changing.ReplaceAllString(seen[string](s.b, fmt.Sprintf("document.querySelector(%q)?.textContent ?? ''", selector)), "N")
	}, "", text)
}

// The page begins with what is wrong, on which member, what follows, and the next step.
func TestStatusPageExplainsFaults(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	b := newBrowser(t)
	const first, second = "#verdict li", "#verdict li + li"

	t.Run("policy", func(t *testing.T) {
		s := b.scene(t, 3)
		s.says(first, "All 3 members are well.")
		soon(b, "the members follow the lists", b.after, "#blocked", "cluster")
		s.files.Write("policy-2", []byte("version: 2\n"))
		s.says(first, "weir-2 refused its policy file and goes on with the old one. It will not start again until this is fixed: "+
			s.files.Path("policy-2")+":1: version is 2; write version: 1.")
		soon(b, "the members move up", b.after, "#decisions", "cluster")
		same(t, "link", seen[string](b, `document.querySelector("#verdict a").href`), "https://"+s.Net.At(2, 8081)+"/")
	})

	t.Run("certificate", func(t *testing.T) {
		s := b.scene(t, 3)
		s.certify(2, 13*24*time.Hour)
		s.says(first, "weir-2 has a certificate that expires at N. Then new TLS connections to it fail, and it does not start again. Replace "+
			s.files.Path("cert-2")+"; the node loads it within seconds.")
	})

	t.Run("alone", func(t *testing.T) {
		var seed string
		s := b.scene(t, 1, func(c *daemon.Config) {
			seed = strings.TrimSuffix(c.Gossip, "1:7946") + "2:7946"
			c.Join, c.JoinTimeout = []string{seed}, time.Millisecond
		})
		s.says(first, "weir-1 sees no other member and counts alone, so limits may be too high. "+seed+
			": connection refused. Check --join, --secret-file and port 7946.")
	})

	t.Run("slow", func(t *testing.T) {
		s := b.scene(t, 2, func(c *daemon.Config) {
			c.ForwardTimeout = 0    // the default
			c.FailAfter = time.Hour // so the stopped node stays slow, however late the page looks
		})
		s.process(3)
		s.Signal(s.Hide(3), syscall.SIGSTOP)
		defer s.callers.Steady()()
		s.says(first, "weir-3 answers too slowly, so calls wait or its replicas decide. Look at its load, its CPU limit and its network. If only large packets get lost, correct the MTU.")
		s.says(second, "N of the last minute's decisions were made without their owner (weir-3 is slow).")
		same(t, "link, since its own page would hang", seen[string](b, `document.querySelector("#verdict a").hash`), "#cluster")
	})

	t.Run("caller", func(t *testing.T) {
		s := b.scene(t, 2)
		const account, route = "5005", "POST /exports"
		const request = `{"route":"` + route + `","params":{"org":"acme"},"caller":{"account":"` + account + `","credential":"bot","ip":"10.0.3.17"}}`
		s.post(1, 8080, "/v1/decide", nodetest.Array(40, request))
		b.enter("search", account)
		b.focuses("#found a")
		b.click(`#found [href="#account=` + account + `"]`)
		s.says("#reason", "Limited now: refused by exports (org=acme), free again in N ("+
			route+" as bot from 10.0.3.17, 30 times since N\u00a0UTC).")
		same(t, "refusals", changing.ReplaceAllString(b.table("#refusals tbody"), "N"),
			"exports (org=acme)|30|N\u00a0UTC|N|"+route+"|bot|10.0.3.17")
		b.legible("a caller is explained")
		s.post(1, 8081, "/v1/block", `{"caller":{"account":"`+account+`","credential":"bot"},"for":"2h","reason":"ticket 4711","by":"anna"}`)
		const long = "a script of this customer sends the same export again and again, see ticket 4712"
		s.post(1, 8081, "/v1/block", `{"caller":{"account":"5006"},"for":"1h","reason":"`+long+`","by":"anna"}`)
		b.click("#back")
		s.says(`#blocks tr:has([href="#account=5005"]) td + td`, "anna (unverified): ticket 4711")
		s.says(`#blocks tr:has([href="#account=5006"]) td + td`, "anna (unverified): "+long)
		b.legible("callers are blocked")
		b.do(chromedp.Click(chromedp.CSS(`#blocks [href="#account=5005"]`)))
		s.says("#overrides .quiet", "ticket 4711 · by anna (unverified)")
	})

	t.Run("failed", func(t *testing.T) {
		s := b.scene(t, 2, func(c *daemon.Config) { c.FailAfter = 5 * time.Second })
		s.process(3)
		s.Kill(3)
		s.says(first, "weir-3 does not answer, so its replicas decide. Restart it or replace it.")
		for width, height := range map[int64]int64{1280: 800, 390: 664} {
			b.size(width, height)
			same(t, "from top to bottom", seen[string](b, `[...document.querySelectorAll("#verdict, #glance, #decisions, #ring, #refusing")]
				.sort((a, b) => a.getBoundingClientRect().top - b.getBoundingClientRect().top).map((node) => node.id).join(" ")`),
				"verdict glance decisions ring refusing")
		}
		b.size(1280, 800)
		same(t, "on the first screen", seen[string](b, `[...document.querySelectorAll("#verdict, #overview svg")]
			.filter((node) => node.getBoundingClientRect().bottom + scrollY <= innerHeight).map((node) => node.id).join(" ")`),
			"verdict allowed-chart refused-chart degraded-chart time-chart")
	})
}
