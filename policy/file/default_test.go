package file_test

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/cluster/txn"
	"weir/policy"
	"weir/policy/file"
	"weir/shard"
)

// table returns the rows of a tab-separated file without the heading, which it checks.
func table(t *testing.T, file, heading string) [][]string {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")
	if lines[0] != heading {
		t.Fatalf("%s has the columns %q, want %q", file, lines[0], heading)
	}
	rows := make([][]string, 0, len(lines)-1)
	for _, line := range lines[1:] {
		rows = append(rows, strings.Split(line, "\t"))
	}
	return rows
}

func mustDefault(t *testing.T) *policy.Policy {
	t.Helper()
	p, err := file.Default()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// compare reports the first difference between two tables.
func compare(t *testing.T, got, want []string) {
	t.Helper()
	if len(got) != len(want) {
		t.Errorf("the policy has %d rows, the table %d", len(got), len(want))
	}
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("row %d:\ngot  %q\nwant %q", i+1, got[i], want[i])
		}
	}
}

func TestDefaultHasTheBucketsOfTheTable(t *testing.T) {
	rows := table(t, "testdata/route-buckets.tsv", "section\tbucket\tlimit\twindow_ms\texempt_from_global\tkeyed_by\tscope\tbucket_id")
	if len(rows) != 290 {
		t.Fatalf("the table has %d buckets, want 290", len(rows))
	}
	want := make([]string, len(rows))
	for i, row := range rows {
		want[i] = strings.Join(row, "\t")
	}
	p := mustDefault(t)
	got := make([]string, len(p.Buckets))
	for i, b := range p.Buckets {
		got[i] = strings.Join([]string{b.Section, b.Name, strconv.FormatInt(b.Limit(), 10),
			strconv.FormatFloat(float64(b.Window().Nanoseconds())/1e6, 'f', -1, 64),
			strconv.FormatBool(b.ExemptFromGlobal), b.KeyedBy.String(), b.Scope.String(), b.ID}, "\t")
		if b.Index != i {
			t.Errorf("bucket %s has the index %d, want %d", b.Name, b.Index, i)
		}
		if found, _ := p.Bucket(b.Name); found != b {
			t.Errorf("bucket %s is not found by its name", b.Name)
		}
	}
	compare(t, got, want)
}

func TestDefaultHasTheRoutesOfTheTable(t *testing.T) {
	rows := table(t, "testdata/routes.tsv", "method\tpath\tbuckets")
	if len(rows) != 517 {
		t.Fatalf("the table has %d routes, want 517", len(rows))
	}
	want := make([]string, len(rows))
	for i, row := range rows {
		want[i] = strings.Join(row, "\t")
	}
	p := mustDefault(t)
	got := make([]string, len(p.Routes))
	for i, r := range p.Routes {
		names := make([]string, len(r.Buckets))
		for j, rb := range r.Buckets {
			names[j] = rb.Bucket.Name
			if rb.Condition != "" {
				names[j] += "?" + rb.Condition
			}
		}
		got[i] = strings.Join([]string{r.Method, r.Path, strings.Join(names, ",")}, "\t")
		if r.Name != r.Method+" "+r.Path {
			t.Errorf("route %d is called %q", i, r.Name)
		}
		if found, _ := p.Route(r.Name); found != r {
			t.Errorf("route %s is not found by its name", r.Name)
		}
	}
	compare(t, got, want)
}

func TestDefaultSettings(t *testing.T) {
	p := mustDefault(t)
	if p.TestMode || p.Switches != (policy.Switches{}) ||
		p.ClientIP != (policy.ClientIP{Required: false, Header: "x-forwarded-for", TrustedHops: 1}) ||
		p.BypassFlag != "RATE_LIMIT_BYPASS" || p.OnUnreachable != txn.Local || p.OnFull != shard.Approximate {
		t.Errorf("got %+v", p)
	}
	g := p.Global
	if g.Rule.Limit() != 50 || g.Rule.Window().String() != "1s" || len(g.Flags) != 1 ||
		g.Flags[0].Flag != "HIGH_GLOBAL_RATE_LIMIT" || g.Flags[0].Rule.Limit() != 1200 || g.Flags[0].Rule.Window().String() != "1s" ||
		g.Name != "global" || g.Index != 290 {
		t.Errorf("global: got %+v", g)
	}
}

func TestDefaultWarnings(t *testing.T) {
	p := mustDefault(t)
	_, warnings, err := file.Parse("default.yaml", p.Source())
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"GET /emojis/:emoji_id/metadata :user_id",
		"GET /emojis/:emoji_id/source :user_id",
		"DELETE /oauth2/applications/:id :client_id",
		"PATCH /oauth2/applications/:id :client_id",
		"PATCH /oauth2/applications/:id/bot :client_id",
		"POST /oauth2/applications/:id/bot/reset-token :client_id",
		"POST /oauth2/applications/:id/client-secret/reset :client_id",
		"GET /stickers/:sticker_id/metadata :user_id",
		"GET /stickers/:sticker_id/source :user_id",
		"POST /voice/channels/:channel_id/entrance-sound :user_id",
	}
	for i, operation := range []string{"get_desktop_handoff", "complete_desktop_handoff"} {
		if w := warnings[len(warnings)-2+i]; !strings.HasPrefix(w.Text, `rule "`+operation+`/failures" counts whole addresses`) {
			t.Errorf("the warning of %s: %q", operation, w.Text)
		}
	}
	if warnings = warnings[:len(warnings)-2]; len(warnings) != len(want) {
		t.Fatalf("%d warnings, want %d: %v", len(warnings), len(want), warnings)
	}
	lines := strings.Split(string(p.Source()), "\n")
	for i, w := range warnings {
		route, placeholder := want[i][:strings.LastIndex(want[i], " ")], want[i][strings.LastIndex(want[i], " ")+1:]
		if !strings.HasPrefix(w.Text, `route "`+route+`" has no parameter `+placeholder+" for bucket ") {
			t.Errorf("warning %d: got %q, want one of %s", i, w.Text, want[i])
		}
		if w.File != "default.yaml" || !strings.HasPrefix(lines[w.Line-1], "  "+route+": [") {
			t.Errorf("warning %d points at %s:%d: %q", i, w.File, w.Line, lines[w.Line-1])
		}
	}
}

func TestDefaultUnusedBuckets(t *testing.T) {
	p := mustDefault(t)
	used := map[string]bool{}
	for _, r := range p.Routes {
		for _, rb := range r.Buckets {
			used[rb.Bucket.Name] = true
		}
	}
	var unused int
	for _, b := range p.Buckets {
		if !used[b.Name] {
			unused++
		}
	}
	if unused != 24 {
		t.Errorf("%d buckets are in no route, want 24", unused)
	}
	var none int
	for _, r := range p.Routes {
		if len(r.Buckets) == 0 {
			none++
		}
	}
	if none != 8 {
		t.Errorf("%d routes count no bucket, want 8", none)
	}
}

const operationColumns = "operation\trule\tkind\tkey\tlimit\twindow\tshape\tcode\tpath\tscope\toptional\toff_with\tcounts\tcleared_by_succeed\teffect\tother_path\twait_unit\tnotes"

// row returns a rule in the form of the table.
func row(a *policy.OperationRule) string {
	text := func(is bool, s string) string {
		if is {
			return s
		}
		return ""
	}
	kind := a.Kind.String()
	if a.Counter != "" {
		kind += ":" + a.Counter
	}
	key := make([]string, len(a.Key))
	for i, part := range a.Key {
		key[i] = part.String()
	}
	window := a.Window().String()
	switch {
	case a.SlowMode:
		window = "interval"
	case a.Kind == policy.Imposed:
		window = ""
	}
	refuses := a.Kind != policy.CooldownStart
	form := a.Shape == policy.ShapeForm
	return strings.Join([]string{a.Operation, a.Name, kind, strings.Join(key, ","), strconv.FormatInt(a.Limit(), 10), window,
		text(refuses, a.Shape.String()), a.Code, a.Path, text(refuses && a.Shape == policy.Shape429, a.Scope.String()),
		text(a.Optional, "yes"), text(a.OffWith != policy.OffNever, a.OffWith.String()), text(a.Counts == policy.CountsChanged, "changed"),
		text(a.ClearedBySucceed, "yes"), a.Effect, a.OtherPath, text(form, a.WaitUnit.String()), a.Notes}, "\t")
}

// The table does not group the rules by operation, but has them in the same order.
func TestDefaultHasTheOperationsOfTheTable(t *testing.T) {
	rows := table(t, "testdata/allowances.tsv", operationColumns)
	if len(rows) != 60 {
		t.Fatalf("the table has %d rules, want 60", len(rows))
	}
	var operations []string
	for _, r := range rows {
		if !slices.Contains(operations, r[0]) {
			operations = append(operations, r[0])
		}
	}
	if len(operations) != 38 {
		t.Fatalf("the table has %d operations, want 38", len(operations))
	}
	slices.SortStableFunc(rows, func(a, b []string) int {
		return cmp.Compare(slices.Index(operations, a[0]), slices.Index(operations, b[0]))
	})
	var got, want []string
	for _, r := range rows {
		const window = 5
		if d, err := time.ParseDuration(r[window]); err == nil {
			r[window] = d.String() // 15m0s
		} else if r[window] != "" && r[window] != "interval" {
			t.Fatalf("the window %q", r[window])
		}
		want = append(want, strings.Join(r, "\t")+strings.Repeat("\t", strings.Count(operationColumns, "\t")+1-len(r)))
	}
	p := mustDefault(t)
	for i, a := range p.OperationRules {
		got = append(got, row(a))
		if a.Index != i || a.Label != a.Operation+"/"+a.Name {
			t.Errorf("rule %d has the index %d and the label %q", i, a.Index, a.Label)
		}
	}
	compare(t, got, want)
	for i, o := range p.Operations {
		if found, ok := p.Operation(o.Name); found != o || !ok || o.Name != operations[i] {
			t.Errorf("operation %d is %q, found by its name: %t", i, o.Name, ok)
		}
	}
	if _, ok := p.Operation("login"); ok {
		t.Error("an operation that no policy has is found")
	}
}

func BenchmarkDefault(b *testing.B) {
	for b.Loop() {
		if _, err := file.Default(); err != nil {
			b.Fatal(err)
		}
	}
}
