package clients

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// startEmbedded runs the program on the page about embedding, with pairs of old and new text, and returns its address.
func startEmbedded(t *testing.T, edits ...string) string {
	page, err := os.ReadFile("../../docs/embedding.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```go\n")
	program, _, found := strings.Cut(rest, "```")
	if !found {
		t.Fatal("the page has no program")
	}
	dir := t.TempDir()
	source, binary := filepath.Join(dir, "main.go"), filepath.Join(dir, "api")
	if err := os.WriteFile(source, []byte(strings.NewReplacer(edits...).Replace(program)), 0o600); err != nil {
		t.Fatal(err)
	}
	// The overlay puts the program into this module, where it finds its imports.
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(root, "embedded", "main.go"): source}})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s", "-overlay", filepath.Join(dir, "overlay.json"), "-o", binary, "./embedded")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	address := nodetest.NewLoopback(t).At(1, 3000)
	api := exec.Command(binary)
	api.Env = append(os.Environ(), "ADDRESS="+address)
	beside(t, api)
	return address
}

// The program on the page about embedding compiles, and admits what it says.
func TestEmbeddedNodeLimitsItsServer(t *testing.T) {
	t.Parallel()
	address := startEmbedded(t)
	get := func() int {
		r, err := http.Get("http://" + address + "/orders")
		if err != nil {
			return 0
		}
		r.Body.Close()
		return r.StatusCode
	}
	began := time.Now()
	eventually(t, "the API answers", func() bool { return get() == http.StatusOK })
	allowed := 1
	for range 20 {
		if get() == http.StatusOK {
			allowed++
		}
	}
	drained := int(time.Since(began)/(6*time.Second)) + 1
	if allowed < 10 || allowed > 10+drained {
		t.Errorf("%d of 21 requests were admitted, want 10 and at most %d that drained meanwhile", allowed, drained)
	}
}
