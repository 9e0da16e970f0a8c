package process

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/effort"
)

func TestNodeDecidesByAClockThatIsAhead(t *testing.T) {
	effort.Gate(t)
	const ahead = 1000 * time.Hour
	directory := t.TempDir()
	binary, err := BuildWithClock(t.Context(), "../../../..", directory)
	if err != nil {
		t.Fatal(err)
	}
	policy := filepath.Join(directory, "policy.yaml")
	if err := os.WriteFile(policy, []byte("version: 1\nbuckets: {a: {limit: 1, period: day, key: []}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	addresses, err := FreeAddresses(1)
	if err != nil {
		t.Fatal(err)
	}
	earliest := time.Now().Add(ahead).Truncate(time.Millisecond)
	node, err := StartNodeAhead(ahead, binary, "node1", addresses[0], "--policy", policy)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Kill()
	if err := node.AwaitReady(5 * time.Minute); err != nil {
		t.Fatal(err)
	}
	response, err := http.Post("http://"+addresses[0].HTTP+"/v1/decide", "application/json", strings.NewReader(`{"buckets": ["a"]}`))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var answer struct {
		ReservedAt time.Time `json:"reserved_at"`
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		t.Fatal(err)
	}
	latest := time.Now().Add(ahead)
	if answer.ReservedAt.Before(earliest) || answer.ReservedAt.After(latest) {
		t.Errorf("the node has decided at %s, want %s to %s", answer.ReservedAt, earliest, latest)
	}
}
