package file_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/policy"
)

func TestSuffixesAreBounded(t *testing.T) {
	source := ordinary
	for i := range 256 {
		source += fmt.Sprintf("  GET /a/:id.v%d: []\n", i)
	}
	accepted(t, source)
	const want = `p.yaml:262: route "GET /a/:id.json" has the suffix ".json"; write at most 256 different ones`
	if got := strings.Join(refused(t, source+"  GET /a/:id.json: []\n"), "\n"); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestEmptyParamsCountTowardsTheBound(t *testing.T) {
	p, _ := accepted(t, edited("1h", "1h, key: []"))
	for n, want := range map[int]string{256: "<nil>", 257: "params: 257 values, at most 256"} {
		req := policy.Request{Buckets: []string{"a:b"}, Params: map[string]string{}}
		for i := range n {
			req.Params[fmt.Sprint("p", i)] = ""
		}
		if err := p.Plan(new(policy.Plan), policy.NewKeys([16]byte{}, 1), &req, policy.Arrival{Now: time.Now}); fmt.Sprint(err) != want {
			t.Errorf("%d params: got %v, want %s", n, err, want)
		}
	}
}
