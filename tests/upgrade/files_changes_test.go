package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// From 0.4 on a node has three files. The test data are those of a node that was stopped, restarted, used and
// killed, so each file has state that the others lack.

const fourthBuckets = `  codes: {limit: 5, fixed: 7h, key: [params.org], exempt_from_global: true}
  batch: {limit: 1000, rolling: 2h, counts: cost, key: [params.org], exempt_from_global: true}
  line: {limit: 10, window: 10d, burst: 2, wait: 5d, key: [params.org], exempt_from_global: true}
  billed: {limit: 1000, period: month, counts: cost, key: [params.org], flags: {PRO: 5000}, report: true, notify: [50%], exempt_from_global: true}
  seats: {limit: 9, period: week, key: [account], report: true, exempt_from_global: true}
  moved: {limit: 9, period: month, starts: 3, key: [params.org], exempt_from_global: true}
` + thirdBuckets

// fourthOverrides come before the samples.
var fourthOverrides = []string{
	`"params":{"org":"gold"},"flags":["PRO"],"billing_day":12,"zone":"Asia/Tokyo","reason":"contract 17"`,
	`"params":{"org":"gold"},"name":"launch","extra":{"billed":250,"codes":2},"for":"30d"`,
	`"params":{"org":"banned"},"limits":{"billed":0}`,
	`"params":{"org":"former"},"limits":{"billed":7}`,
	`"account":"7","limits":{"seats":20}`,
}

var fourthSamples = append([]sample{
	{"decide", `"buckets":["codes"],"params":{"org":"acme"}`, ""},
	{"decide", `"buckets":["codes"],"params":{"org":"gold"}`, ""},
	{"decide", `"buckets":["batch"],"params":{"org":"acme"},"cost":300`, ""},
	{"decide", `"buckets":["batch"],"params":{"org":"debtor"}`, `,"action":"charge","cost":1250`},
	{"decide", `"buckets":["line"],"params":{"org":"acme"},"can_wait":true`, ""},
	{"decide", `"buckets":["line"],"params":{"org":"acme"},"can_wait":true`, ""},
	{"decide", `"buckets":["line"],"params":{"org":"acme"},"can_wait":true`, ""},
	{"decide", `"buckets":["billed"],"params":{"org":"acme"},"cost":610`, `,"billing_day":9`},
	{"decide", `"buckets":["billed"],"params":{"org":"gold"},"cost":611`, ""},
	{"decide", `"buckets":["billed"],"params":{"org":"own"},"cost":612`, `,"limits":{"billed":700}`},
	{"decide", `"buckets":["billed"],"params":{"org":"banned"},"cost":1`, ""},
	{"decide", `"buckets":["seats"],"caller":{"account":"7"}`, ""},
	{"decide", `"buckets":["moved"],"params":{"org":"acme"}`, ""},
	{"check", `"checks":[{"key":"rl:ann@86400000ms","limit":50000000000,"fixed":"86400000ms","cost":4}]`, ""},
	{"check", `"checks":[{"key":"k","limit":9,"fixed":"1h","cost":2}]`, `,"action":"charge"`},
	{"check", `"checks":[{"key":"k","group":"g","limit":9,"rolling":"3h","cost":3}]`, ""},
	{"check", `"checks":[{"key":"provider","limit":10,"window":"10d","burst":3,"wait":"9d","cost":3}]`, ""},
}, thirdSamples...)

// fourthChanges come after the snapshot: one more of each kind, and corrections of what the snapshot has.
var fourthChanges = []sample{
	{"decide", `"route":"GET /items","caller":{"account":"late"}`, ""},
	{"decide", `"buckets":["tokens"],"caller":{"account":"late"}`, `,"action":"charge","cost":15`},
	{"decide", `"buckets":["fast"],"params":{"model":"late"},"costs":{"tokens":2000000000}`, ""},
	{"decide", `"buckets":["berlin"],"params":{"org":"late"},"cost":620`, ""},
	{"decide", `"buckets":["billed"],"params":{"org":"late"},"cost":621`, `,"billing_day":21`},
	{"decide", `"buckets":["running"],"params":{"org":"late"}`, ""},
	{"decide", `"buckets":["codes"],"params":{"org":"late"}`, ""},
	{"decide", `"buckets":["batch"],"params":{"org":"late"},"cost":622`, ""},
	{"decide", `"buckets":["line"],"params":{"org":"late"},"can_wait":true`, ""},
	{"allowances/cooldown", `"subject":{"ticket":"late"}`, ""},
	{"allowances/start", `"subject":{"ticket":"later"}`, ""},
	{"allowances/quota", `"subject":{"guild":"late","message":"4","reporter":"5"}`, ""},
	{"allowances/lockout", `"subject":{"ip":"198.51.100.9"}`, `,"action":"fail"`},
	{"decide", `"buckets":["month"],"params":{"org":"acme"}`, `,"action":"refund","cost":50`},
	{"decide", `"buckets":["batch"],"params":{"org":"acme"}`, `,"action":"refund","cost":60`},
	{"decide", `"buckets":["codes"],"params":{"org":"acme"}`, `,"action":"reset"`},
	{"decide", `"buckets":["team"],"params":{"org":"Ä/7","model":"large"}`, `,"action":"reset"`},
	{"decide", `"route":"GET /items","caller":{"account":"blocked late"}`, ""},
}

// editedCalendar changes the day on which the months of one bucket start.
var editedCalendar = strings.NewReplacer("starts: 3,", "starts: 5,")

// recordChanges has the running binary spend the further samples, block a caller and remove an override. Then it kills it.
func (s stored) recordChanges(t *testing.T, node *nodetest.Process, api, admin string) (receipts []string) {
	receipts = spendSamples(t, api, "", s.changes)
	postFields(t, admin, "block", `"caller":{"account":"blocked late"},"for":"8h","reason":"spam"`)
	fetch(t, http.MethodDelete, admin, "overrides?param=org=former")
	time.Sleep(3 * time.Second) // a node saves its changes and names within a second; only -record gets here
	if err := node.Cmd.Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	node.Wait()
	return receipts
}

var fourthLists = []string{"overrides", "usage"}

// fetchLists returns the answer to each of the lists, one on each line.
func (s stored) fetchLists(t *testing.T, admin string) (text string) {
	for _, path := range s.lists {
		text += strings.TrimSpace(fetch(t, http.MethodGet, admin, path)) + "\n"
	}
	return text
}

func fetch(t *testing.T, method, address, path string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+address+"/v1/"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Close = true
	status, answer := nodetest.ReadAnswer(http.DefaultClient.Do(request))
	if status != http.StatusOK {
		t.Fatalf("%s: HTTP %d: %s", path, status, answer)
	}
	return answer
}

// expectLists compares two results of fetchLists. Today's answers may have further fields.
func (s stored) expectLists(t *testing.T, got, want string) {
	t.Helper()
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i, path := range s.lists {
		var now, then any
		if json.Unmarshal([]byte(gotLines[i]), &now) != nil || json.Unmarshal([]byte(wantLines[i]), &then) != nil {
			t.Fatalf("%s: cannot read %s or %s", path, gotLines[i], wantLines[i])
		}
		same(t, path, fmt.Sprint(withFieldsOf(now, then)), fmt.Sprint(then))
	}
}

// withFieldsOf removes the fields from a JSON value that the model lacks.
func withFieldsOf(value, model any) any {
	switch value := value.(type) {
	case map[string]any:
		fields, _ := model.(map[string]any)
		for name := range value {
			if _, ok := fields[name]; ok {
				value[name] = withFieldsOf(value[name], fields[name])
			} else {
				delete(value, name)
			}
		}
	case []any:
		elements, _ := model.([]any)
		for i := range min(len(value), len(elements)) {
			value[i] = withFieldsOf(value[i], elements[i])
		}
	}
	return value
}
