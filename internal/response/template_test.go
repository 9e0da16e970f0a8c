package response

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func isBucket(name string) bool { return name == "v1.chat" || name == "other" }

func refusal() *Facts {
	buckets := []Bucket{{Name: "v1.chat", Limit: 40, Used: 39, Remaining: 1, RetryAfter: 1200 * time.Millisecond, ResetAfter: 6 * time.Minute}}
	return &Facts{Now: time.Unix(1767225600, 1), Buckets: buckets, Main: &buckets[0], Status: 503, RetryAfter: 2500 * time.Millisecond, Message: `"é"`}
}

func TestRender(t *testing.T) {
	for _, c := range []struct{ text, header, body string }{
		{"{used}/{limit}", "39/40", `"39/40"`},
		{"{percent}%", "97%", `"97%"`},
		{"{v1.chat.near}", "left out", "null"},
		{"{ remaining }", "1", "1"},
		{"{status} {retry_after} {retry_after_ms} {v1.chat.retry_after}", "503 3 2500 2", `"503 3 2500 2"`},
		{"{reset} {reset_unix} {reset_duration}", "360 1767225961 6m0s", `"360 1767225961 6m0s"`},
		{"{reset_rfc3339}", "2026-01-01T00:06:01Z", `"2026-01-01T00:06:01Z"`},
		{"{reset_http}", "Thu, 01 Jan 2026 00:06:01 GMT", `"Thu, 01 Jan 2026 00:06:01 GMT"`},
		{"{message}", `"%C3%A9"`, `"\"é\""`},
		{`{{"{bucket}"}}`, `{"v1.chat"}`, `"{\"v1.chat\"}"`},
		{"{other|v1.chat.limit}", "40", "40"},
		{"{other.limit}", "left out", "null"},
		{"of {other.limit}", "left out", `"of "`},
	} {
		template, err := Parse(c.text, isBucket)
		header, complete := template.Render(nil, refusal())
		if !complete {
			header = []byte("left out")
		}
		if body, _ := Template(nil).AppendJSON(template).Render(nil, refusal()); string(header) != c.header || string(body) != c.body {
			t.Errorf("%s: got %s and %s (%v), want %s and %s", c.text, header, body, err, c.header, c.body)
		}
	}
}

func TestNearHasAValueFromTheFirstThresholdOn(t *testing.T) {
	template, _ := Parse("{percent} {near}", isBucket)
	for _, c := range []struct {
		used, limit int64
		want        string
	}{{0, 7, "0 "}, {5, 7, "71 "}, {6, 7, "85 85"}, {799, 1000, "79 "}, {800, 1000, "80 80"}, {15, 10, "150 150"}, {0, 0, "100 100"}} {
		got, complete := template.Render(nil, &Facts{Main: &Bucket{Used: c.used, Limit: c.limit, Thresholds: []int{80, 100}}})
		if string(got) != c.want || complete == strings.HasSuffix(c.want, " ") {
			t.Errorf("%d of %d: got %q, %v, want %q", c.used, c.limit, got, complete, c.want)
		}
	}
}

func TestParseNamesTheFault(t *testing.T) {
	for text, want := range map[string]string{"{left}": `value "left"`, "{other|x.limit}": `bucket "x"`, "{limit": "partner", "limit}": "partner"} {
		if _, err := Parse(text, isBucket); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func FuzzBodyIsJSON(f *testing.F) {
	f.Add(`\{message}"{other.used}{{`)
	f.Fuzz(func(t *testing.T, text string) {
		template, _ := Parse(text, isBucket)
		for _, facts := range []*Facts{refusal(), {}} {
			if body, _ := Template(nil).AppendJSON(template).Render(nil, facts); !json.Valid(body) {
				t.Errorf("%q becomes %s", text, body)
			}
		}
	})
}
