package properties

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/model"
)

// trial is four takes from a bucket with a limit of 2.
type trial struct {
	bucket   model.Bucket
	costs    map[string]int64 // of the route
	request  model.Request
	override *model.Override
}

func newTrial(kind *leaky.Traits) *trial {
	tr := &trial{
		bucket:  model.Bucket{Name: "a", Kind: model.Kind(kind.Field.String()), Limit: 2, Span: time.Hour, Key: []string{"params.org"}},
		request: model.Request{Action: model.Take, Route: "GET /", Caller: model.Caller{IP: "192.0.2.1", Flags: []string{"PRO"}}, CanWait: true},
	}
	if kind.Calendar {
		tr.bucket.Period = "month"
	}
	return tr
}

// features has the rows of the manual's table: how to add each to a trial, and what the trial then shows.
var features = map[string]struct {
	add  func(*trial)
	want string
}{
	"plans":                {func(tr *trial) { tr.bucket.Plans = []model.Plan{{Flag: "PRO", Limit: 3}} }, "+++-"},
	"unlimited plans":      {func(tr *trial) { tr.bucket.Plans = []model.Plan{{Flag: "PRO", Unlimited: true}} }, "++++"},
	"a caller's own limit": {func(tr *trial) { tr.request.Limits = map[string]int64{"a": 1} }, "+---"},
	"an override's limit":  {func(tr *trial) { tr.override = &model.Override{Limits: map[string]int64{"a": 1}} }, "+---"},
	"an override's extra":  {func(tr *trial) { tr.override = &model.Override{Extra: map[string]int64{"a": 1}} }, "+++-"},
	"shadow mode":          {func(tr *trial) { tr.bucket.Shadow = true }, "++++"},
	"block_for":            {func(tr *trial) { tr.bucket.BlockFor = []time.Duration{999 * time.Hour} }, "++-- retry 999h0m0s"},
	"exempt":               {func(tr *trial) { tr.bucket.Exempt = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")} }, "++++"},
	"counts": {func(tr *trial) {
		tr.bucket.Counts = "cost"
		tr.request.Cost = new(int64(2))
	}, "+---"},
	"costs of routes":     {func(tr *trial) { tr.costs = map[string]int64{"a": 2} }, "+---"},
	"refund_on":           {func(tr *trial) { tr.bucket.RefundOn = []string{"4xx"} }, "++++"},
	"burst":               {func(tr *trial) { tr.bucket.Burst = 3 }, "+++-"},
	"wait":                {func(tr *trial) { tr.bucket.Wait = 40 * time.Minute }, "++w-"},
	"a plan's own window": {func(tr *trial) { tr.bucket.Plans = []model.Plan{{Flag: "PRO", Limit: 2, Window: time.Minute}} }, "++-- retry 30s"},
	"zone":                {func(tr *trial) { tr.bucket.Zone = "Europe/Berlin" }, "++-- retry 277h30m0s"},
	"starts":              {func(tr *trial) { tr.bucket.Starts = 21 }, "++-- retry 14h30m0s"},
	"report":              {func(tr *trial) { tr.bucket.Report = true }, ", lists 2"},
	"notify":              {func(tr *trial) { tr.bucket.Notify = []int{50} }, ", notifies 50%"},
}

func (tr *trial) file() []byte {
	route := model.Route{Name: "GET /", Buckets: []string{"a"}, Costs: tr.costs}
	return []byte(fileOf(model.Policy{Buckets: []model.Bucket{tr.bucket}, Routes: []model.Route{route}}))
}

// run sums up the answers for a new organisation, as in "++w- retry 30s": allowed, delayed, refused.
func (tr *trial) run(p *product, org string) (shown string) {
	if o := tr.override; o != nil {
		o.Subject = model.Subject{Param: "org", Value: org}
		p.setOverride(*o)
	}
	tr.request.Params = map[string]string{"org": org}
	var d model.Decision
	for range 4 {
		d = p.decide([]model.Request{tr.request})[0]
		switch {
		case d.Reason != "" || d.Invalid != "":
			shown += "-"
		case d.Delay > 0:
			shown += "w"
		default:
			shown += "+"
		}
		if d.Refundable != nil {
			refund := tr.request
			refund.Action = model.Refund
			refund.Undo = []string{"a"}
			p.decide([]model.Request{refund})
		}
	}
	shown += " retry " + d.RetryAfter.String()
	if tr.bucket.Report {
		for _, row := range p.usage(false) {
			shown += fmt.Sprint(", lists ", row.Used)
		}
	}
	for _, notice := range p.takeNotices() {
		shown += fmt.Sprintf(", notifies %d%%", notice.Threshold)
	}
	return shown
}

// getsPlace reports whether a further request of the trial waits for a slot, if its client can queue. The model's cannot.
func (tr *trial) getsPlace(p *product) bool {
	request := policy.Request{CanQueue: true}
	p.must(json.Unmarshal([]byte(toJSON(tr.request)), &request))
	d, err := p.next().Decide(p.t.Context(), &request)
	p.must(err)
	return d.Place != ""
}

// readTable returns the cells of the table of kinds and features, without links and backquotes.
// Features that share a row of the page get a row each.
func readTable(t *testing.T) (rows [][]string) {
	page, err := os.ReadFile("../../docs/policy.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "\n| feature |")
	table, _, _ = strings.Cut("| feature |"+table, "\n\n")
	for line := range strings.Lines(strings.ReplaceAll(table, "`", "")) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		if len(cells) == 1 {
			continue
		}
		for feature := range strings.SplitSeq(cells[0], "; ") {
			name, _, _ := strings.Cut(strings.TrimPrefix(feature, "["), "]")
			rows = append(rows, append([]string{name}, cells[1:]...))
		}
	}
	return rows
}

func TestEachKindHasTheFeaturesOfTheManual(t *testing.T) {
	rows := readTable(t)
	if len(rows) != 1+len(features) {
		t.Fatalf("the table has %d rows, want a header and %d features", len(rows), len(features))
	}
	synctest.Test(t, func(t *testing.T) {
		first, _, _ := file.Parse("policy.yaml", []byte("version: 1"))
		p := startProduct(t, viewOf(1), first, starts[0])
		for _, kind := range kindsOfPolicies() {
			column := slices.Index(rows[0], kind.Field.String())
			if column < 0 {
				t.Fatalf("the table has no column for %s", kind.Field)
			}
			for _, row := range rows[1:] {
				if got := tryFeature(t, p, kind, row[0]); got != row[column] {
					t.Errorf("%s with %s: %s, but the manual says %s", kind.Field, row[0], got, row[column])
				}
			}
		}
	})
}

// tryFeature returns "yes" if the feature has its effect, and "no" if loading refuses it and names a remedy.
func tryFeature(t *testing.T, p *product, kind *leaky.Traits, name string) string {
	feature, ok := features[name]
	if !ok {
		t.Fatalf("the table has the unknown feature %q", name)
	}
	tr := newTrial(kind)
	feature.add(tr)
	loaded, _, err := file.Parse("policy.yaml", tr.file())
	switch {
	case err != nil && namesRemedy(err):
		return "no"
	case err != nil:
		return "an error without a remedy: " + err.Error()
	}
	p.load(loaded)
	shown := tr.run(p, kind.Name+" with "+name)
	if kind.Tickets && tr.getsPlace(p) {
		shown = strings.Replace(shown, "++-", "++w", 1)
	}
	if !strings.Contains(shown, feature.want) {
		return fmt.Sprintf("it loads, and shows %q instead of %q", shown, feature.want)
	}
	return "yes"
}

// namesRemedy reports whether an error of the loader goes on to say what to write.
func namesRemedy(err error) bool { return strings.Contains(err.Error(), "; ") }
