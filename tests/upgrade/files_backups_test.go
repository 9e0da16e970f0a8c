package upgrade

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// From 0.5 on the records have the customers' history, and a cluster can write a backup. The backup in the test data
// has the same state as the release's other files.

const fifthBuckets = `  login: {limit: 1, window: 1h, block_for: [5h, 30h], key: [params.org], exempt_from_global: true}
  trial: {limit: 1, period: minute, block_for: 6h, key: [params.org], exempt_from_global: true}
  partner: {limit: 5, window: 5d, exempt: [198.51.100.0/24], refusal: {status: 402}, exempt_from_global: true}
` + fourthBuckets

// The second request of each pair starts a block, which lasts longer than the bucket's own wait.
var fifthSamples = append([]sample{
	{"decide", `"buckets":["login"],"params":{"org":"acme"}`, ""},
	{"decide", `"buckets":["login"],"params":{"org":"acme"}`, ""},
	{"decide", `"buckets":["trial"],"params":{"org":"acme"}`, `,"action":"charge","cost":2`},
	{"check", `"checks":[{"group":"nest:short:ann","key":"hits","limit":1,"rolling":"1h","block_for":"7h"}]`, ""},
	{"check", `"checks":[{"group":"nest:short:ann","key":"hits","limit":1,"rolling":"1h","block_for":"7h"}]`, ""},
	{"decide", `"buckets":["partner"],"caller":{"ip":"203.0.113.5"}`, ""},
	{"decide", `"buckets":["billed"],"params":{"org":"helped"},"cost":630`, ""},
	{"decide", `"buckets":["codes"],"params":{"org":"helped"}`, ""},
}, fourthSamples...)

var fifthChanges = append([]sample{
	{"decide", `"buckets":["login"],"params":{"org":"late"}`, ""},
	{"decide", `"buckets":["login"],"params":{"org":"late"}`, ""},
	{"decide?by=cy", `"buckets":["billed"],"params":{"org":"helped"}`, `,"action":"refund","cost":3`},
}, fourthChanges...)

// operation is a request of an operator.
type operation struct{ path, body string }

// fifthOperations add the actions to the history that the overrides and blocks of the fourth release lack.
var fifthOperations = []operation{
	{"overrides?by=billing", `[{"params":{"org":"helped"},"flags":["PRO"],"reason":"row 1"},{"account":"8","limits":{"seats":30}}]`},
	{"decide?by=bob&reason=ticket+4711", `{"buckets":["billed"],"params":{"org":"helped"},"action":"refund","cost":30}`},
	{"decide?by=bob", `{"buckets":["billed"],"params":{"org":"helped"},"action":"charge","cost":7}`},
	{"decide?by=bob", `{"buckets":["codes"],"params":{"org":"helped"},"action":"reset"}`},
	{"block?by=bob", `{"caller":{"account":"8"},"for":"1h","reason":"mistake"}`},
	{"unblock?by=bob", `{"caller":{"account":"8"}}`},
}

var fifthLists = append([]string{
	"history?param=org=helped", "history?param=org=gold", "history?param=org=former", "history?account=8", "history?account=blocked",
}, fourthLists...)

// fifthRestored is what the release reports when it restores its backup into an empty node.
const fifthRestored = "[{buckets 140 0 0 0} {blocks 2 0 0 0} {overrides 6 0 0 0} {names 6 0 0 0} {history 17 0 0 0}]"

// restoredWithPace has one more word, because from 0.22 on a check with a burst also stores its pace.
const restoredWithPace = "[{buckets 141 0 0 0} {blocks 2 0 0 0} {overrides 6 0 0 0} {names 6 0 0 0} {history 17 0 0 0}]"

func TestBackupsOfReleasesRestoreWhole(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		if s.restored == "" {
			continue
		}
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release)
			backup := nodetest.ReadFile(t, data+".backup")
			header, _, _ := strings.Cut(backup, "\n")
			same(t, "header", header, "weir backup 1")
			n := s.start(t, s.files(t, "2d"), createdAt(t, backup))

			checked := postBackup(t, n.Self().Admin, "restore", backup)
			restored := postBackup(t, n.Self().Admin, "restore?confirm="+checked.ID, backup)
			same(t, "contents", fmt.Sprint(restored.Contents), s.restored)
			same(t, "incomplete", fmt.Sprint(restored.Incomplete), "[]")
			s.expectState(t, n, data)
		})
	}
}

// createdAt returns the time in the head of a backup.
func createdAt(t *testing.T, backup string) time.Time {
	t.Helper()
	head := regexp.MustCompile(`"created":("[^"]+")`).FindStringSubmatch(backup)
	if head == nil {
		t.Fatal("the backup has no time")
	}
	return nodetest.Parse[time.Time](t, head[1])
}

// restoreAnswer is an answer of /v1/restore.
type restoreAnswer struct {
	ID       string
	Contents []struct {
		Kind                            string
		Merged, Present, Newer, Expired int
	}
	Incomplete []string
}

func postBackup(t *testing.T, admin, path, backup string) (answer restoreAnswer) {
	t.Helper()
	text := postBody(t, admin, path, "application/octet-stream", backup)
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		t.Fatal(err)
	}
	return answer
}
