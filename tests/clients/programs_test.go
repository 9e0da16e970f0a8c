package clients

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestPythonProgramOfPagePrintsWhatItSays(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	block := func(name string) string { return nodetest.Block(t, docs+"asking.md", name) }
	api := nodetest.Start(t, 1, nodetest.ParsePolicy(t, block("limits.yaml")), testclock.New()).Nodes[0].Self().HTTP
	program := strings.ReplaceAll(block("client.py"), "127.0.0.1:8080", api)
	printed, err := exec.CommandContext(t.Context(), "python3", "-c", program).CombinedOutput()
	if want := block("output"); err != nil || string(printed) != want {
		t.Errorf("%v\n got %s\nwant %s", err, printed, want)
	}
}

// Without the header the client closes first, and its host then cannot use that port for a minute.
func TestPythonProgramOfPageLetsTheNodeClose(t *testing.T) {
	needs(t, "python3")
	t.Parallel()
	weir := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		same(t, "Connection", r.Header.Get("Connection"), "close")
		w.Write([]byte(`{"allowed":true}`))
	}))
	defer weir.Close()
	code := nodetest.Block(t, docs+"asking.md", "client.py")
	program := strings.NewReplacer("127.0.0.1:8080", weir.Listener.Addr().String(), "timeout=0.3", "timeout=60").Replace(code)
	same(t, "output", strings.TrimSpace(outputIn(t, ".", "python3", "-c", program)), "go ahead\ngo ahead\ngo ahead")
}

func TestGoProgramOfPageEndsWithRefusal(t *testing.T) {
	t.Parallel()
	const page = "../../clients/go/README.md"
	if !strings.Contains(nodetest.ReadFile(t, page), "`import weir \"weir/clients/go\"`") {
		t.Error("the page does not say what to import")
	}
	repository, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir, api := t.TempDir(), nodetest.NewLoopback(t).At(1, 3000)
	if err := os.Symlink(repository, filepath.Join(dir, "weir")); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(dir, "api"), 0o700); err != nil {
		t.Fatal(err)
	}
	weir := nodetest.Start(t, 1, nodetest.ParsePolicy(t, nodetest.ReadFile(t, "../../examples/limits.yaml")), testclock.New()).Next()
	program := "package main\n\nimport (\n\t\"fmt\"\n\t\"log\"\n\t\"net/http\"\n\n\tweir \"weir/clients/go\"\n)\n\nfunc main() {\n" +
		strings.NewReplacer("127.0.0.1:8080", weir, "127.0.0.1:3000", api).Replace(nodetest.Block(t, page, "first-limit")) + "}\n"
	if err := os.WriteFile(filepath.Join(dir, "api", "main.go"), []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	_, edit, _ := strings.Cut(nodetest.Block(t, page, "install"), "cd api && ")
	build := exec.Command("sh", "-ec", "go mod init example.com/api\n"+edit+"go build -mod=readonly -o api .")
	build.Dir, build.Env = filepath.Join(dir, "api"), append(os.Environ(), "GOWORK=off")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	server := exec.Command(filepath.Join(dir, "api", "api"))
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	defer server.Wait()
	defer server.Process.Kill()
	nodetest.Eventually(t, "the API listens", func() bool {
		status, _ := nodetest.Get(t, "http://"+api)
		return status == http.StatusNotFound
	})
	var got string
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for range 2 {
		status, _ := nodetest.ReadAnswer(client.Post("http://"+api+"/resend-code", "", nil))
		got += strconv.Itoa(status) + " "
	}
	if want := nodetest.Block(t, page, "statuses"); strings.TrimSpace(got) != strings.TrimSpace(want) {
		t.Errorf("it answers %s, want %s", got, want)
	}
}
