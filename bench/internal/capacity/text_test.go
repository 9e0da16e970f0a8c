package capacity

import (
	"strings"
	"testing"
	"time"
)

func TestReportGivesOneVerdict(t *testing.T) {
	const (
		goal   = "a p99 of 10 ms without failed or degraded calls"
		late   = "Inconclusive at 500 calls/s: the generator was late; "
		remedy = ". Run it on an idle host without a node."
		missed = "The cluster did not keep " + goal + "."
	)
	for _, tt := range []struct {
		highest float64
		step    Step
		fails   bool
		want    string
	}{
		{0, Step{Bottleneck: "scheduling"}, false, late + "no call failed" + remedy},
		{0, Step{Bottleneck: "scheduling", Unsent: 1}, true, late + "some calls were not sent" + remedy},
		{0, Step{Bottleneck: "scheduling", Degraded: 1}, true, missed + " This host was busy, which also slows any node on it."},
		{0, Step{}, false, missed},
		{250, Step{}, false, "Highest rate that keeps " + goal + ": 250 calls/s."},
		{250, Step{Bottleneck: "scheduling"}, false, "The cluster kept " + goal + " at 250 calls/s.\n" + late + "no call failed" + remedy},
	} {
		tt.step.Rate = 500
		r := Report{P99: 10_000, HighestRate: tt.highest, Steps: []Step{tt.step}, isSearch: tt.highest > 0}
		same(t, r.describeRate(&tt.step), tt.want+"\n")
		if err := r.failure(); (err != nil) != tt.fails {
			t.Errorf("%s: the error is %v", tt.want, err)
		}
	}
}

func TestReportNamesTheWarmUpAndWhyBucketsWereNotCompared(t *testing.T) {
	c := configOf(t, `version: 1
buckets:
  wide: {limit: 900, window: 1h}
  mail: {limit: 900, window: 1h, key: [route]}
  trial: {limit: 1, window: 1h, enforce: false}
routes: {GET /a: [wide, mail, trial]}`)
	c.Routes = []string{"GET /a"}
	c.Load.Warmup = time.Millisecond
	addNode(t, &c)
	r, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	same(t, r.Steps[0].Allowed, "110")
	same(t, strings.Split(r.Text(), "\n")[2], "The counts of each row include a warm-up of 1ms; the latencies do not.")
	same(t, r.Verification.describe(1), `Not compared: trial (it is in shadow mode)
Not compared: wide (no key asked for more than it may get, and units can return during a step)
Not compared: mail (real callers share its count)
`)
}
