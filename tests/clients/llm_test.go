package clients

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestGoGatewayOfPageAnswersAsShown(t *testing.T) {
	t.Parallel()
	g := newGateway(t)
	program := filepath.Join(t.TempDir(), "gateway")
	if err := os.WriteFile(program+".go", []byte(g.code["go"]), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-ldflags=-s", "-o", program, program+".go").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	g.test(t, exec.Command(program))
}

// testJavaScriptGateway needs the compiled client.
func testJavaScriptGateway(t *testing.T) {
	g := newGateway(t)
	server := exec.Command("node", "--input-type=module", "--eval", g.code["js"])
	server.Dir = client
	g.test(t, server)
}

// gateway is docs/llm.md and its examples with the addresses of a test, and a node with their policy. The tests of the
// Python client run the example for FastAPI.
type gateway struct {
	node *nodetest.Cluster
	url  string
	code map[string]string // all blocks of each language
}

func newGateway(t *testing.T) *gateway {
	needs(t, "curl")
	_, blocks := nodetest.ReadPage(t, "../../docs/llm.md")
	host := nodetest.NewLoopback(t).Host(1)
	rules := nodetest.ParsePolicy(t, nodetest.ReadFile(t, "../../examples/paid-api/limits.yaml"))
	g := &gateway{
		node: nodetest.Start(t, 1, rules, testclock.New()),
		url:  "http://" + host + ":3000", code: make(map[string]string),
	}
	here := strings.NewReplacer("127.0.0.1:8080", g.node.Next(), "127.0.0.1", host,
		"WhenAway:", "Timeout: 60e9, WhenAway:", "whenAway:", "timeout: 60e3, whenAway:") // a minute, for a busy machine
	for _, b := range blocks {
		g.code[b.Language] += here.Replace(b.Text)
	}
	g.code["go"] = here.Replace(nodetest.ReadFile(t, "../../examples/llm/main.go"))
	g.code["js"] = here.Replace(nodetest.ReadFile(t, "../../examples/llm/gateway.mjs"))
	return g
}

// test starts the server and runs the commands of the page.
func (g *gateway) test(t *testing.T, server *exec.Cmd) {
	server.Stderr = t.Output()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	defer server.Wait()
	defer server.Process.Kill()
	nodetest.Eventually(t, "the gateway listens", func() bool {
		status, _ := nodetest.Get(t, g.url)
		return status == http.StatusNotFound
	})
	weir := fmt.Sprintf("weir() { %q \"$@\" --admin %s --timeout 1m; }\n", nodetest.Program(t), g.node.Nodes[0].Self().Admin)
	printed, err := exec.Command("sh", "-ec", weir+g.code["sh"]).CombinedOutput()
	if want := g.code["text"]; err != nil || want == "" || string(printed) != want {
		t.Errorf("%v\n got %s\nwant %s", err, printed, want)
	}
	g.disconnect(t)
}

// disconnect leaves a stream after 1000 tokens. The customer must pay for them and for the request.
func (g *gateway) disconnect(t *testing.T) {
	req, err := http.NewRequest(http.MethodPost, g.url+"/v1/chat/completions?max_tokens=1&tokens=1000000000", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer sk-ann")
	resp, err := http.DefaultClient.Do(req) // the node's client would read the whole stream
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.CopyN(io.Discard, resp.Body, int64(1000*len("la "))); err != nil {
		t.Error(err)
	}
	resp.Body.Close()
	nodetest.Eventually(t, "the gateway charges the tokens, and frees the slot", func() bool {
		left := g.node.Left(`{"buckets":["streams","requests","tokens"],"params":{"org":"acme"}}`)
		var tokens int // how many more the gateway has written depends on the buffers
		_, err := fmt.Sscanf(left, "streams=30 requests=99997 tokens=%d", &tokens)
		return err == nil && tokens <= 10_000_000-1006
	})
}
