package clients

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

const fixturePolicy = `
version: 1
buckets:
  logins:  {limit: 1, window: 1m, block_for: 15m}
  monthly: {limit: 1, period: month}
routes: {POST /login: [logins], GET /search: [monthly]}
`

const fixtureInGo = `package api

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/clients/go/weirtest"
)

func newAPI(limits *weir.Client) http.Handler {
	return limits.Limit(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(401) }), weir.Options{})
}

func TestMonthEnds(t *testing.T) {
	node := weirtest.StartAt(t, "limits.yaml", time.Date(2028, time.February, 29, 23, 59, 58, 0, time.UTC))
	for _, want := range []int{401, 429, 401, 429} {
		w := httptest.NewRecorder()
		newAPI(node.Client()).ServeHTTP(w, httptest.NewRequest("GET", "/search", nil))
		if w.Code != want {
			t.Errorf("at %v: got %d, want %d", node.Now(), w.Code, want)
		}
		node.Advance(time.Second)
	}
}
`

// The fixtures run outside the checkout.
func TestFixturesOfTheManualWork(t *testing.T) {
	effort.Gate(t)
	needs(t, "node")
	t.Parallel()
	fixture := func(language string) string { return nodetest.Block(t, docs+"testing.md", "fixture-"+language) }
	dir := t.TempDir()
	for name, text := range map[string]string{
		"limits.yaml": fixturePolicy,
		"go.mod":      "module api\nrequire weir v0.0.0\nreplace weir => " + absolute(t, "../.."),
		"api_test.go": fixtureInGo + fixture("go"),
		"api.mjs":     fixture("js") + `const { url, stop } = await localWeir(); process.exitCode = (await fetch(url + "/readyz")).status - 200; stop();`,
		"api.py":      fixture("python") + "import urllib.request\nwith local_weir() as url: urllib.request.urlopen(url + '/readyz')",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(nodetest.Program(t), filepath.Join(dir, "weir")); err != nil {
		t.Fatal(err)
	}
	path := "PATH=" + dir + ":" + os.Getenv("PATH")
	outputIn(t, dir, "env", path, "node", "api.mjs")
	outputIn(t, dir, "env", path, findPython(t), "api.py")
	outputIn(t, dir, "go", "mod", "tidy")
	if out := outputIn(t, dir, "go", "test", "-vet=off", "-v"); strings.Count(out, "--- PASS") != 2 {
		t.Errorf("go test says\n%s", out)
	}
}
