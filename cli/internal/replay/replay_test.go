package replay

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"weir/policy/file"
)

func same(t testing.TB, got any, want string) {
	t.Helper()
	if got := fmt.Sprint(got); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func options(t testing.TB, policy string) Options {
	t.Helper()
	p, _, err := file.Parse("policy", []byte("version: 1\n"+policy))
	if err != nil {
		t.Fatal(err)
	}
	return Options{Policy: p, Reorder: time.Minute}
}

// oneBucket returns options in which all requests count in a bucket with these fields.
func oneBucket(t testing.TB, fields string) Options {
	return options(t, "buckets: {b: {"+fields+"}}\nroutes: {'*': [b]}")
}

// lines returns a log with a request at each of the seconds.
func lines(address, path string, seconds ...int) (log string) {
	for _, s := range seconds {
		log += fmt.Sprintf("%s - - [%s] \"GET %s HTTP/1.1\" 200 5\n", address, epoch.Add(time.Duration(s)*time.Second).Format("02/Jan/2006:15:04:05 -0700"), path)
	}
	return log
}

func logs(texts ...string) (logs []Log) {
	for i, text := range texts {
		logs = append(logs, Log{fmt.Sprint("log", i), strings.NewReader(text)})
	}
	return logs
}

func replay(t testing.TB, opts Options, texts ...string) *Report {
	t.Helper()
	report, err := Run(logs(texts...), opts)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func zip(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write([]byte(text))
	w.Close()
	return b.String()
}

func TestEncodingDoesNotChangeTheReport(t *testing.T) {
	opts, a, b := oneBucket(t, "limit: 1, window: 10s"), lines("::1", "/", 0, 9), lines("::1", "/", 10)
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(a + b)
	want := replay(t, opts, a+b)
	same(t, want.Refusals, "{1 1 [{::/64 1}]}")
	for _, log := range []string{
		wide, zip(a) + zip(b), "\ufeff" + a + "\ufeff" + b, strings.ReplaceAll(a+b, "\n", "\r\n\r\n"), "\x00\x00" + a + strings.TrimSpace(b),
	} {
		same(t, replay(t, opts, log), want.String())
	}
}

func TestPreflightsSkipOnlyReportedQuotas(t *testing.T) {
	calls := lines("::1", "/acme", 0, 1, 2)
	log := strings.ReplaceAll(calls, "GET", "OPTIONS") + calls
	for report, want := range map[string]string{"true": "0", "false": "3"} {
		opts := options(t, "buckets: {b: {limit: 3, period: month, key: [params.org], report: "+report+"}}\nroutes: {ANY /:org: [b]}")
		same(t, replay(t, opts, log).Refused, want)
	}
}

func TestUnreadableLinesAreCounted(t *testing.T) {
	good, long := lines("::1", "/", 0), strings.Repeat("x", 3*maxLine)
	r := replay(t, oneBucket(t, "limit: 1, window: 10s"), good+"\n"+long+good+good+long, strings.Repeat("?\n", 9)+good)
	same(t, fmt.Sprint(r.Requests, r.Skipped, len(r.Problems)), "3 11 5")
	same(t, r.Problems[:3], fmt.Sprintf("[{log0 3 %v} {log0 5 %v} {log1 1 %v}]", errLong, errLong, errFormat))
}

func TestUnreadableLogIsAnError(t *testing.T) {
	good := lines("::1", "/", 0)
	for log, want := range map[string]string{
		"\n":                         "log1 has no readable line: it is empty",
		"PK\x00":                     "log1 has no readable line; line 1: " + errBinary.Error(),
		zip(good)[:len(zip(good))-4]: "log1:2: unexpected EOF",
		zip(good)[:10]:               "log1:1: unexpected EOF",
	} {
		_, err := Run(logs(good, log), oneBucket(t, "limit: 1, window: 10s"))
		same(t, err, want)
	}
}

func TestMergeOrdersByTime(t *testing.T) {
	for _, tt := range []struct {
		seconds [][]int
		want    string // and the number of late lines
	}{
		{[][]int{{100, 300, 500}, {900, 901}, {0, 200, 400, 600}}, "[0 100 200 300 400 500 600 900 901] 0"},
		{[][]int{{1, 60, 60, 0, 30, 20}}, "[0 1 20 30 60 60] 0"},
		{[][]int{{1, 62, 62, 0}}, "[1 62 62] 1"},
		{[][]int{{1, 99999, 0, 150}, {100, 200, 300}}, "[0 1 100 150 200 300 99999] 0"},
	} {
		var sources []*source
		for _, seconds := range tt.seconds {
			s, _ := newSource(logs(lines("::1", "/", seconds...))[0], newParser(Format{}))
			sources = append(sources, s)
		}
		var got []int64
		late, err := merge(sources, time.Minute, func(e *entry) { got = append(got, e.at/1e9-epoch.Unix()) })
		same(t, fmt.Sprint(got, late, err), tt.want+" <nil>")
	}
}

func TestCompareFindsBothDirections(t *testing.T) {
	opts := options(t, "buckets: {b: {limit: 1, window: 1m}}\nroutes: {GET /a: [b], GET /b: []}")
	opts.Compare = oneBucket(t, "limit: 3, window: 1m").Policy
	r := replay(t, opts, lines("192.0.2.1", "/a", 0, 0, 0, 0)+lines("192.0.2.2", "/b", 0, 0, 0, 0))
	same(t, fmt.Sprint(r.Refused, *r.NewlyRefused, *r.NewlyAllowed), "3 {2 1 [{192.0.2.1 2}]} {1 1 [{192.0.2.2 1}]}")
}

const gaps = `
client_ip: {exempt: [10.0.0.0/8]}
buckets:
  org: {limit: 1, window: 1m, key: [params.org]}
  cost: {limit: 5, period: day, counts: cost, enforce: false}
  slots: {limit: 1, hold: 1m}
  rare: {limit: 1, window: 1m}
  short: {limit: 20, window: 1s, flags: {PRO: 50}}
routes: {GET /a: [org, cost, slots, "rare?sometimes", short]}`

func TestWarningsNameWhatTheLogCannotTell(t *testing.T) {
	opts := options(t, gaps)
	opts.Format.Account = "uid"
	r := replay(t, opts, strings.Repeat(lines("::9, 192.0.2.1", "/a", 1), 27)+lines("10.0.0.1", "/a", 70)+lines("-", "/a", 70)+lines("::1", "/%zz", 70, 0))
	same(t, fmt.Sprint(r.Requests, r.Refused, r.Undecided, r.Buckets[1].Refusals.Requests), "30 7 2 22")
	same(t, strings.Join(r.Warnings, "\n"), `left out 1 line too far out of order; raise --reorder above the longest request, sort oldest first, or pass concatenated logs as separate files
1 request not decided: the log has no IP address for the client (first at log0:29)
1 request not decided: the path is malformed (first at log0:30)
90% of the requests come from 192.0.2.1, which is probably a proxy; see --forwarded-for, --address-field and client_ip.trusted_hops
the log has no durations: if it records when requests end, as nginx does, they look like a burst after a stall; log $request_time, or see --duration-field
no line has the JSON field "uid"
org: left out 27 requests whose key is missing from the log
cost: assumed 1 for 27 requests whose cost is missing from the log; see --cost-field
cost: the log is shorter than its window or period, so real usage may be higher
slots: the log does not show concurrent requests, so its slots are always free
rare: left out 27 requests whose condition is missing from the log
short: the log has no plans, so all callers have the ordinary limit
short: timestamps with a resolution of 1s are too coarse for its window of 1s`)
}

func TestLogWithoutCostsSpendsThoseOfRoutes(t *testing.T) {
	opts := options(t, "buckets: {b: {limit: 10, period: minute, counts: cost}}\nroutes: {ANY /a: {b: 4}}")
	r := replay(t, opts, lines("192.0.2.1", "/a", 0, 0, 0, 0)+lines("192.0.2.2", "/a", 70))
	same(t, fmt.Sprint(r.Refused, r.Warnings),
		"2 [the log has no durations: if it records when requests end, as nginx does, they look like a burst after a stall; log $request_time, or see --duration-field]")
}

func TestSuggestionsCountKeys(t *testing.T) {
	var log strings.Builder
	for key := range 1000 {
		requests := 2
		if key < 10 {
			requests = 4
		}
		log.WriteString(strings.Repeat(lines(fmt.Sprintf("2001:db8:%d::1", key), "/", 0), requests))
	}
	log.WriteString(strings.Repeat(lines("2001:db8::2", "/", 0), 17))
	same(t, replay(t, oneBucket(t, "limit: 1, window: 1m"), log.String()).Buckets[0].Suggested, "{2 5 30}")
}

func TestFrequentKeepsBusyNamesInBoundedMemory(t *testing.T) {
	f := frequentNames{}
	for i := range 3 * maxNames {
		if f.add(fmt.Append(nil, i)); i%100 == 0 {
			f.add([]byte("busy"))
		}
	}
	same(t, fmt.Sprint(f.top()[0], len(f) <= maxNames), "{busy 300} true")
}

func FuzzLog(f *testing.F) {
	for _, tt := range lineTests {
		f.Add(tt.line + "\n" + lines("::1", "/a", 90, 4000, 0))
	}
	f.Add(strings.Repeat("::1 - \\x1b[2J\u202e "+stamp+"\"GET /a\" 200 5\n", 6) + lines("::1", "/\u202e", 0) + "[\x1b\xff] \"")
	f.Add(wrap(cloudFront+"\n"+alb, wrappings["gcloud"]))
	f.Add(wrap(samples["IIS"].log+"\n"+google, wrappings["CRI in parts"]))
	opts := options(f, gaps)
	opts.Format = custom
	f.Fuzz(func(t *testing.T, log string) {
		r, err := Run(logs(log), opts)
		if err != nil {
			for line := range strings.SplitSeq(err.Error(), "\n") {
				same(t, printable(line), line)
			}
			return
		}
		for line := range strings.SplitSeq(r.String(), "\n") {
			same(t, printable(line), line)
		}
		var sum column
		for _, c := range r.Timeline.Columns {
			sum = column{sum.Requests + c.Requests, sum.Refused + c.Refused}
		}
		same(t, sum, fmt.Sprint(column{r.Requests, r.Refused}))
	})
}
