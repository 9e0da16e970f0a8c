package upgrade

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// From 0.23 on, FILE.notices has the notices that a stopping node could not deliver. The test data also have the requests that the
// release has sent to its failing receiver.

const noticesPolicy = "version: 1\nbuckets: {monthly: {limit: 10, period: month, counts: cost, key: [params.org], notify: [50%, 100%]}}\n"

// savedNotices is the number of notices in each recorded file.
const savedNotices = 3

func TestNoticesOfReleasesAreDelivered(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		if !s.notices {
			continue
		}
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release+".webhook")
			if *record == release {
				s.recordNotices(t, data)
			}
			receiver := newReceiver(t, http.StatusNoContent)
			n := s.sendNotices(t, data, receiver, 1)
			same(t, "deliveries", receiver.requests(), nodetest.ReadFile(t, data+".txt"))
			same(t, "dropped", n.WebhookStats().Dropped, 0)

			receiver = newReceiver(t, http.StatusNoContent)
			n = s.sendNotices(t, data, receiver, 4)
			same(t, "deliveries after more than three days", receiver.requests(), "")
			same(t, "dropped after more than three days", n.WebhookStats().Dropped, savedNotices)
		})
	}
}

var queuedOn = regexp.MustCompile(`"since":"\d{4}-\d\d-\d\d`)

// sendNotices starts a current node on the recorded files, and returns when it has removed FILE.notices. Notices age by the real
// clock, so their dates in the copy are moved to so many days before today.
func (s stored) sendNotices(t *testing.T, data string, to *receiver, daysAgo int) *node.Node {
	snapshot := installCopy(t, data+".snapshot", "", ".changes")
	day := time.Now().UTC().AddDate(0, 0, -daysAgo).Format(time.DateOnly)
	putFile(t, snapshot+".notices", queuedOn.ReplaceAllString(nodetest.ReadFile(t, data+".snapshot.notices"), `"since":"`+day))
	withWebhook := func(c *daemon.Config) { c.Webhook = to.url }
	n := nodetest.Start(t, 1, nodetest.ParsePolicy(t, noticesPolicy), nil, s.resume(t, snapshot), withWebhook).Nodes[0]
	nodetest.Eventually(t, "the node has removed FILE.notices", func() bool {
		_, err := os.Stat(snapshot + ".notices")
		return os.IsNotExist(err)
	})
	return n
}

// recordNotices has the binary reach three thresholds while its receiver fails.
func (s stored) recordNotices(t *testing.T, data string) {
	receiver := newReceiver(t, http.StatusInternalServerError)
	n := s.newRecorder(t, "--webhook", receiver.url)
	putFile(t, n.policy, noticesPolicy)
	n.run(func() {
		for _, org := range []string{"acme", "acme", "Ä/7"} {
			postFields(t, n.api, "decide", fmt.Sprintf(`"buckets":["monthly"],"params":{"org":%q},"cost":5`, org))
		}
		nodetest.Eventually(t, "the receiver has refused each notice", func() bool {
			return strings.Count(receiver.requests(), "\n") == savedNotices
		})
	})
	copySuffixes(t, n.snapshot, data+".snapshot", "", ".changes", ".notices")
	putFile(t, data+".txt", receiver.requests())
}

// receiver is a server for webhooks that answers every request with the same status.
type receiver struct {
	url  string
	mu   sync.Mutex
	seen map[string]bool // seen has a line with the ID and the body of each request. mu protects it.
}

func newReceiver(t *testing.T, status int) *receiver {
	r := &receiver{seen: map[string]bool{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.seen[fmt.Sprintf("%s %s\n", request.Header.Get("Webhook-Id"), body)] = true
		w.WriteHeader(status)
	}))
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

// requests returns a line for each different request, sorted by ID.
func (r *receiver) requests() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(slices.Sorted(maps.Keys(r.seen)), "")
}
