package ask

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/httpfront/activity"
	"weir/httpfront/adminapi"
	"weir/internal/faults"
	"weir/internal/overview"
	"weir/limiter/customers"
)

func TestPrintableEscapesCommandsToTheTerminal(t *testing.T) {
	for text, want := range map[string]string{
		"":                       "",
		"weir-1 [2001:db8::1]:7": "weir-1 [2001:db8::1]:7",
		"Você não, שלום, 你好 👋":   "Você não, שלום, 你好 👋",
		"a\x1b[2Jb\r\n\tc\x7f":   `a\u001b[2Jb\u000d\u000a\u0009c\u007f`,
		"a\u009b2Jb":             `a\u009b2Jb`,
		"a\x9b2Jb\xff":           "a\ufffd2Jb\ufffd",
		"a\u202eb\u2066c\u200ed": `a\u202eb\u2066c\u200ed`,
		"a\u2028b\u2029c\u0085d": `a\u2028b\u2029c\u0085d`,
	} {
		if got := printable(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestPrintableKeepsTheMeaningOfJSON(t *testing.T) {
	const meant = "a\u009b\u202e\u007f\u2028b"
	text := printable(`{"message":"` + meant + `"}`)
	var got struct{ Message string }
	if err := json.Unmarshal([]byte(text), &got); err != nil || got.Message != meant {
		t.Errorf("%s is %q (%v), want %q", text, got.Message, err, meant)
	}
}

// A hostile node could name its members and buckets so that they command the terminal.
func TestAnswersAreEscaped(t *testing.T) {
	const evil = "\x1b]0;x\x07\n"
	policy := evil + evil
	c := cluster{Name: evil, Label: evil, Members: []overview.Member{
		{Name: evil, State: evil, Version: evil, Circuit: evil, Policy: policy}, {State: "failed", Policy: "é234567é"}, {Policy: policy[1:]},
	}}
	allowed := false
	d := decision{
		Allowed: &allowed, Headers: []byte(`{"\u001b]0;x\u0007\n":"\u001b]0;x\u0007\n"}`), Body: []byte("\"\u009b\""), Effects: []string{evil},
		Buckets: []bucket{{Bucket: evil}},
	}
	c.Faults = []overview.Fault{{Member: evil, Fault: faults.Fault{Text: evil, Since: time.Now()}}}
	r := reasons{Explanation: adminapi.Explanation{
		Blocks: []adminapi.CallerBlock{{Credential: evil, Block: adminapi.Block{Reason: evil, By: evil}}}, Missing: []string{evil},
		Refusals: []customers.Refusal{{Reason: evil, RetryAfter: 1}, {Bucket: evil, Credential: evil, Application: evil, Route: evil, IP: evil}},
	}}
	limited := reasons{Explanation: adminapi.Explanation{Refusals: r.Refusals}}
	last := reasons{Explanation: adminapi.Explanation{Refusals: r.Refusals[1:], NotExamined: []string{evil}}}
	penalized := reasons{port: &AdminPort{Admin: evil}, Explanation: adminapi.Explanation{Refusals: []customers.Refusal{
		{Reason: "bucket", Bucket: evil, IP: evil, Params: "org=" + url.QueryEscape(evil), RetryAfter: 1, BlockedUntil: time.Now()},
	}}}
	for _, found := range []*reasons{&r, &limited, &last, &penalized} {
		found.judge()
	}
	var top top
	top.Top.Top = activity.Top{Seconds: 1, Callers: make([]activity.Caller, 1), Buckets: []activity.Bucket{{Name: evil}}}
	top.Callers[0].Hash = evil
	top.addresses = map[string]string{evil: describeOrigin([]customers.Refusal{{IP: evil}})}
	caller := (&Caller{Account: evil}).label()
	for _, tt := range []struct {
		lines int
		text  string
	}{
		{10, c.describe()}, {6, d.describe()}, {10, r.describe(caller)}, {5, limited.describe(caller)}, {5, last.describe(caller)},
		{5, penalized.describe(caller)},
		{9, top.describe()}, {2, (&reloaded{adminapi.Reloaded{Policy: evil, Warnings: []string{evil}}}).describe()},
		{2, (&forgotten{adminapi.Forgotten{Member: evil, Unreached: 1}}).describe()}, {5, describeBuckets(d.Buckets, false)},
	} {
		if strings.ContainsFunc(strings.ReplaceAll(tt.text, "\n", ""), isUnsafeRune) ||
			!strings.Contains(tt.text, `\u001b]0;x\u0007\u000a`) {
			t.Errorf("prints %q", tt.text)
		}
		if lines := strings.Count(tt.text, "\n"); lines != tt.lines {
			t.Errorf("%d lines, want %d: %q", lines, tt.lines, tt.text)
		}
	}
}

func TestWaitsAreWrittenForPeople(t *testing.T) {
	for seconds, want := range map[float64]string{
		0: "0s", 0.02: "1s", 12.5: "13s", 60: "1m", 65: "1m 5s", 600: "10m", 3600: "1h", 3605: "1h 5s", 4200: "1h 10m",
		86399: "23h 59m 59s", 86399.5: "1d", 86400: "1d", 433289.289: "5d 21m", 2678399: "31d",
	} {
		if got := wait(seconds); got != want {
			t.Errorf("%v seconds: %s, want %s", seconds, got, want)
		}
	}
}
