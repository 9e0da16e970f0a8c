package repo

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"weir/tests/kit/nodetest"
)

// go mod tidy also follows the imports of the client's tests. A test that needs another module belongs in clients/go/integration.
func TestApplicationOfTheGoClientDownloadsNothing(t *testing.T) {
	repository, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	// Go's cache of results sees only the files that the test itself opens, and notices each change in a folder that it lists.
	for _, folder := range []string{"clients/go", "tests/kit/dnstest", "tests/kit/fabric/lan"} {
		if _, err := os.ReadDir(filepath.Join(repository, folder)); err != nil {
			t.Fatal(err)
		}
	}
	application := t.TempDir()
	nodetest.PutFile(t, application+"/main.go", "package main\n\nimport _ \"weir/clients/go\"\n\nfunc main() {}\n")
	commands := `go mod init api; go mod edit -require=weir@v0.0.0 "-replace=weir=$0"; go mod tidy; go list -deps . >/dev/null`
	tidy := exec.CommandContext(t.Context(), "sh", "-ec", commands, repository)
	tidy.Dir = application
	tidy.Env = append(os.Environ(), "GOFLAGS=", "GOWORK=off", "GOPROXY=off", "GOMODCACHE="+t.TempDir())
	if printed, err := tidy.CombinedOutput(); err != nil {
		t.Errorf("without a module proxy and with an empty cache: %v\n%s", err, printed)
	}
}
