package features

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/load"
	"weir/node"
	"weir/node/daemon"
	"weir/policy"
	"weir/policy/file"
)

// startNode starts a node with a stopped clock, and returns the address of its API.
func startNode(t *testing.T, rules *policy.Policy) string {
	t.Helper()
	now := time.Date(2027, 1, 15, 12, 0, 0, 0, time.UTC)
	n, err := daemon.Open(t.Context(), daemon.Config{
		Config: node.Config{Policy: rules, Now: func() time.Time { return now }}, ForwardAuth: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Kill() })
	return n.Self().HTTP
}

// playTwice lets one caller visit its keys at least twice, and returns the first error.
func playTwice(f Feature, through Interface, address string) error {
	c, err := f.Connect(through, address, 0)
	if err != nil {
		return err
	}
	defer c.Close()
	verdicts := make([]load.Verdict, through.Batch())
	for range 2 * Keys / through.Connections() / through.Batch() {
		if err := c.Call(nil, verdicts, false); err != nil {
			return err
		}
	}
	return nil
}

func TestScriptsGetTheirAnswers(t *testing.T) {
	for _, group := range Groups() {
		if needsBinary := group.Interface == Envoy || group.Interface == Proxy; needsBinary || group.Nodes > 1 {
			continue
		}
		for _, f := range group.Features {
			t.Run(string(group.Interface)+"/"+f.Name, func(t *testing.T) {
				path := "policies/" + f.Policy
				if f.Policy == TeamPolicy {
					path = "../../" + TeamPolicy
				}
				loaded, err := file.LoadPath(path, nil)
				if err != nil {
					t.Fatal(err)
				}
				if err := playTwice(f, group.Interface, startNode(t, loaded.Policy)); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

func TestScriptsNoticeThatTheyMeasureSomethingElse(t *testing.T) {
	for _, c := range []struct {
		feature        Feature
		through        Interface
		old, new, want string
	}{
		{period, Single, "[period]", "[plain]", `the answer lacks the bucket "period"`},
		{refused, Single, "{limit: 1, window", "{limit: 9, window", "the request was allowed"},
		{smallFixed, Single, "{limit: 10, fixed", "{limit: 3, fixed", "the request was refused"},
		{slot, Single, "{limit: 2, hold: 1h}", "{limit: 2, window: 1h}", "the request has no slot"},
		{refund, Single, "month, refund_on: [5xx]", "month", "the take is not refundable"},
		{waitForSlot, Single, "{limit: 1, hold: 1h, wait: 1h}", "{limit: 1, hold: 1h}", "the request does not wait"},
		{gatewayOddPath, ForwardAuth, "[orders]", "[plain]", `the limit is "1000000000", not 999999999`},
	} {
		text, err := fs.ReadFile(Policies(), c.feature.Policy)
		if err != nil {
			t.Fatal(err)
		}
		rules, _, err := file.Parse(c.feature.Policy, []byte(strings.ReplaceAll(string(text), c.old, c.new)))
		if err != nil {
			t.Fatal(err)
		}
		if err := playTwice(c.feature, c.through, startNode(t, rules)); err == nil || err.Error() != c.want {
			t.Errorf("%s: %v, not %q", c.feature.Name, err, c.want)
		}
	}
}

func TestChosenCasesKeepTheirPlainBucket(t *testing.T) {
	var got []string
	for _, group := range Matching(regexp.MustCompile("one node: an odd path")) {
		for _, f := range group.Features {
			got = append(got, group.String()+": "+f.Name)
		}
	}
	want := []string{
		"batches, one node: a plain leaky bucket", "batches, one node: an odd path",
		"forward auth, one node: a plain leaky bucket", "forward auth, one node: an odd path",
	}
	if !slices.Equal(got, want) {
		t.Error(got)
	}
}
