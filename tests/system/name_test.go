package system

import (
	"net/http"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// The first node with the name must stay a member.
func TestNodeWhoseNameIsInUseExits(t *testing.T) {
	t.Parallel() // it waits for 10 s
	l := nodetest.NewLoopback(t)
	first := nodetest.Run(t, nil, l.Flags(1, "--name", "twin")...)
	first.AwaitReady()
	second := nodetest.Run(t, nil, l.Flags(2, "--name", "twin", "--join", l.At(1, 7946))...)
	if status := second.Wait(); status != 2 {
		t.Errorf("exits with %d, want 2", status)
	}
	if says := second.Stderr.String(); !strings.Contains(says, "twin") || !strings.Contains(says, l.At(1, 7946)) {
		t.Errorf("the error is %q; want the name and the address of the other node in it", says)
	}
	if status, body := nodetest.Get(t, "http://"+l.At(1, 8081)+"/v1/cluster"); status != http.StatusOK ||
		strings.Count(body, `"state": `) != 1 || strings.Count(body, `"state": "active"`) != 1 {
		t.Errorf("the one that has the name sees %d %s", status, body)
	}
}
