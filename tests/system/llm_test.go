package system

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/testkit/nodetest"
	"weir/internal/testkit/testclock"
)

func TestGoGatewayOfPageAnswersAsShown(t *testing.T) {
	t.Parallel()
	g := newGateway(t)
	program := filepath.Join(t.TempDir(), "gateway")
	if err := os.WriteFile(program+".go", []byte(g.code["go"]), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-trimpath", "-ldflags=-s", "-o", program, program+".go").CombinedOutput(); err != nil {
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

// gateway is docs/llm.md with the addresses of a test, and a node with its policy.
type gateway struct {
	node *nodetest.Cluster
	url  string
	code map[string]string // all blocks of each language
}

func newGateway(t *testing.T) *gateway {
	needs(t, "curl")
	_, blocks := nodetest.ReadPage(t, "../../docs/llm.md")
	host := nodetest.NewLoopback(t).Host(1)
	g := &gateway{
		node: nodetest.Start(t, 1, nodetest.ParsePolicy(t, nodetest.Block(t, "../../docs/llm.md", "llm.yaml")), testclock.New()),
		url:  "http://" + host + ":3000", code: make(map[string]string),
	}
	here := strings.NewReplacer("127.0.0.1:8080", g.node.Next(), "127.0.0.1", host,
		"WhenAway:", "Timeout: 60e9, WhenAway:", "whenAway:", "timeout: 60e3, whenAway:") // a minute, for a busy machine
	for _, b := range blocks {
		g.code[b.Language] += here.Replace(b.Text)
	}
	g.code["go"] = here.Replace(nodetest.ReadFile(t, "../../examples/llm/main.go"))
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
	printed, err := exec.Command("sh", "-ec", g.code["sh"]).CombinedOutput()
	if want := g.code["text"]; err != nil || want == "" || string(printed) != want {
		t.Errorf("%v\n got %s\nwant %s", err, printed, want)
	}
	g.disconnect(t)
}

// disconnect leaves a stream after the free plan's 1000 tokens. The customer must pay for them.
func (g *gateway) disconnect(t *testing.T) {
	req, err := http.NewRequest(http.MethodPost, g.url+"/chat?tokens=1000000000", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X-Api-Key", "free")
	resp, err := http.DefaultClient.Do(req) // the node's client would read the whole stream
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.CopyN(io.Discard, resp.Body, int64(1000*len("la "))); err != nil {
		t.Error(err)
	}
	resp.Body.Close()
	nodetest.Eventually(t, "the gateway charges the tokens", func() bool {
		return g.node.Left(`{"route":"POST /chat","caller":{"account":"1"}}`) == "requests=58 tokens=0"
	})
}
