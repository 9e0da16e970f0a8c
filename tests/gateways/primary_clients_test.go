package gateways

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

// Each client sends a take and a charge in each round, whether or not earlier ones have ended. The test logs the lost
// charges, whose number depends on the machine. WEIR_TEST_TIMEOUT=1000 gives clients and nginx their usual timeouts.
func TestNoTakeFailsWhileThePrimaryHangsOrIsSlow(t *testing.T) {
	effort.Repetition(t)
	needs(t, "nginx")
	t.Parallel()
	script := systemtest.BuildJavaScript(t, "../..") + "/on-demand.mjs"
	putFile(t, script, nodetest.ReadFile(t, "testdata/applications/on-demand.mjs"))
	programs := map[string][]string{"JavaScript": {"node", script}, "Python": {findPython(t), "testdata/applications/on_demand.py"}}
	for _, trouble := range []string{"hung", "slow"} {
		for _, layout := range []string{"primary", "ring"} {
			t.Run(trouble+" "+layout, func(t *testing.T) { troubleFirstNode(t, layout == "primary", trouble == "slow", programs) })
		}
	}
}

const (
	calmRounds     = 10
	troubledRounds = 200
	roundTime      = 10 * time.Millisecond
	demandAccounts = 25 // as in the programs
)

func troubleFirstNode(t *testing.T, isPrimary, isSlow bool, programs map[string][]string) {
	f := threeForProxies(t, isPrimary, "--forward-timeout", "100ms")
	urls := []string{"http://" + f.Net.At(1, 8080), "http://" + f.Net.At(2, 8080), "http://" + f.Net.At(3, 8080)}
	timeout := sizeOf(t, "WEIR_TEST_TIMEOUT", 9000)
	forRetries := [][2]string{{"timeout 4s", fmt.Sprintf("timeout %dms", 4*timeout)}}
	clients := map[string]*demandClient{
		"Go":    goOnDemand(t, urls, time.Duration(timeout)*time.Millisecond),
		"nginx": proxyOnDemand(nginxFor(f, isPrimary, forRetries)),
	}
	for name, command := range programs {
		clients[name] = programOnDemand(t, slices.Concat(command, []string{name, fmt.Sprint(timeout)}, urls))
	}
	play := func() {
		for _, c := range clients {
			c.begin(weir.Take)
			c.begin(weir.Charge)
		}
	}
	await := func(rounds int) {
		for name, c := range clients {
			eventually(t, name+" has ended its requests", func() bool { return c.count("\n") == 2*rounds })
		}
	}
	for round := range calmRounds {
		play()
		await(round + 1)
	}
	f.AwaitCopies()
	for round := range troubledRounds {
		if isSlow && round%12 == 11 { // too often to count as silent
			f.Signal(f.Shown[1], syscall.SIGCONT)
		} else {
			f.Signal(f.Shown[1], syscall.SIGSTOP)
		}
		play()
		time.Sleep(roundTime)
	}
	if isSlow {
		f.Signal(f.Shown[1], syscall.SIGCONT)
	}
	const rounds = calmRounds + troubledRounds
	await(rounds)
	if isSlow {
		f.AwaitAgreement(3, 1, 2, 3)
		time.Sleep(2 * time.Second) // for late merges; only the logged figures depend on it
		f.AwaitCopies()
	}
	for name, c := range clients {
		same(t, name+": allowed takes", fmt.Sprint(c.count("take allowed")), fmt.Sprint(rounds))
		if name != "nginx" {
			t.Logf("%s: of %d charges, %d have failed, and the counts lack %d", name, troubledRounds,
				c.count("charge failed"), rounds-chargesAt(t, urls[1], name))
		}
	}
}

func TestNginxAsksTheOtherNodesOnlyWithoutThePrimary(t *testing.T) {
	t.Parallel()
	f := threeForProxies(t, true)
	showNode := [2]string{"limit_conn_status 429;", "auth_request_set $asked $upstream_addr; add_header Asked $asked;"}
	p := nginxFor(f, true, append(proxyKinds()["nginx"].patient, showNode))
	for range 6 {
		resp, _ := p.ask(p.host(20), p.proxy, "GET", "/busy/1")
		same(t, "the node", resp.Header.Get("Asked"), f.Net.At(1, 8080))
	}
	f.Leave(1)
	same(t, "requests without the primary", fmt.Sprint(p.count(6, http.StatusOK, 20, "/busy/1")), "6")
}

// threeForProxies starts three nodes, of which the first may be the primary.
func threeForProxies(t *testing.T, isPrimary bool, flags ...string) *fleet {
	if isPrimary {
		flags = append(flags, "--primary", "node1")
	}
	f := newFleet(t, 0, append(flags, "--policy", tempFile(t, "limits.yaml", yearlyPolicy), "--forward-auth")...)
	for node := 1; node <= 3; node++ {
		f.Start(node, "--name", fmt.Sprint("node", node))
	}
	f.AwaitAgreement(3, 1, 2, 3)
	return f
}

// nginxFor starts nginx with the servers that its file advises for the layout.
func nginxFor(f *fleet, isPrimary bool, edits [][2]string) *proxied {
	kind := proxyKinds()["nginx"]
	file := nodetest.ReadFile(f.T, docs+"proxies/nginx-http.conf")
	var hosts []string
	for i, role := range []string{"PRIMARY", "OTHER", "OTHER"} {
		host := strings.TrimSuffix(f.Net.At(1+i, 0), ":0")
		hosts = append(hosts, host)
		if isPrimary {
			advice := regexp.MustCompile("server " + role + ".*\n").FindString(file)
			edits = append(edits, [2]string{strings.ReplaceAll(kind.node, "127.0.0.1", host), strings.ReplaceAll(advice, role, host)})
		}
	}
	p := &proxied{t: f.T, net: nodetest.NewLoopback(f.T)}
	p.start(kind, hosts, edits)
	return p
}

// demandClient begins requests without waiting for them.
type demandClient struct {
	begin    func(weir.Action)
	outcomes nodetest.Output // a line for each request, such as "take allowed"
}

func (c *demandClient) count(text string) int { return strings.Count(c.outcomes.String(), text) }

// onDemand returns a client that runs ask in a goroutine for each request.
func onDemand(t *testing.T, ask func(action weir.Action, account int) (outcome string)) *demandClient {
	c := new(demandClient)
	var requests sync.WaitGroup
	t.Cleanup(requests.Wait)
	sent := 0
	c.begin = func(action weir.Action) {
		account := sent % demandAccounts
		sent++
		requests.Go(func() { fmt.Fprintln(&c.outcomes, action, ask(action, account)) })
	}
	return c
}

func demandRequest(client string, action weir.Action, account int) weir.Request {
	params := map[string]string{"id": client + "-" + string(action)}
	return weir.Request{Route: "GET /busy/:id", Params: params, Caller: weir.Caller{Account: fmt.Sprint(account)}, Action: action}
}

func failingClient(t *testing.T, urls []string, timeout time.Duration) *weir.Client {
	client, err := weir.New(weir.Config{Nodes: urls, WhenAway: weir.Failing, Timeout: timeout, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func goOnDemand(t *testing.T, urls []string, timeout time.Duration) *demandClient {
	client := failingClient(t, urls, timeout)
	return onDemand(t, func(action weir.Action, account int) string {
		d, err := client.Decide(t.Context(), demandRequest("Go", action, account))
		switch {
		case err != nil:
			return "failed"
		case d.Allowed:
			return "allowed"
		}
		return "refused"
	})
}

func proxyOnDemand(p *proxied) *demandClient {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	return onDemand(p.t, func(action weir.Action, _ int) string {
		if action != weir.Take {
			return "skipped"
		}
		if status, _ := nodetest.ReadAnswer(client.Get("http://" + p.proxy + "/busy/nginx")); status != http.StatusOK {
			return "failed"
		}
		return "allowed"
	})
}

func programOnDemand(t *testing.T, command []string) *demandClient {
	c := new(demandClient)
	program := exec.CommandContext(t.Context(), command[0], command[1:]...)
	program.Stdout = &c.outcomes
	program.Stderr = t.Output()
	in, err := program.StdinPipe()
	if err := errors.Join(err, program.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Wait() })
	c.begin = func(action weir.Action) { fmt.Fprintln(in, action) }
	return c
}

// chargesAt returns how many charges of a client a node finds in the counts.
func chargesAt(t *testing.T, url, client string) (sum int) {
	reader := failingClient(t, []string{url}, time.Minute)
	for account := range demandAccounts {
		peek := demandRequest(client, weir.Charge, account)
		peek.Action = weir.Peek
		d, err := reader.Decide(t.Context(), peek)
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range d.Buckets {
			sum += b.Limit - b.Remaining
		}
	}
	return sum
}
