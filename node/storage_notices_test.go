package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/limiter"
)

// noticeReceiver refuses all notices until it is opened.
type noticeReceiver struct {
	mu       sync.Mutex
	isOpen   bool
	accepted []string // the ID and the body of each notice
}

func (r *noticeReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, _ := io.ReadAll(request.Body)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isOpen {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	r.accepted = append(r.accepted, request.Header.Get("Webhook-Id")+" "+string(body))
}

func (r *noticeReceiver) open() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isOpen = true
}

func (r *noticeReceiver) list() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(slices.Values(r.accepted))
}

func newRestartsWithReceiver(t *testing.T) (*restarts, *noticeReceiver) {
	r, receiver := newRestarts(t), new(noticeReceiver)
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	r.config.Webhook = server.URL
	return r, receiver
}

// awaitNoticesSent waits until the node has emptied its queue, and removed the file.
func (r *restarts) awaitNoticesSent() {
	for exists(r.config.Snapshot + ".notices") {
		time.Sleep(10 * time.Millisecond)
	}
}

func TestLoneNodeSendsItsUndeliveredNoticesAfterARestart(t *testing.T) {
	r, receiver := newRestartsWithReceiver(t)
	n := r.start()
	for i := range 350 {
		n.notify(limiter.Event{ID: fmt.Sprint("notice", i), Bucket: "monthly", Key: map[string]string{"org": "acme"}})
	}
	r.close(n)
	same(t, "dropped at the stop", fmt.Sprint(n.WebhookStats().Dropped), "0")

	n = r.start()
	r.must(n.storage.snapshots.changes())
	same(t, "the file stays for a crash", fmt.Sprint(exists(r.config.Snapshot+".notices")), "true")
	r.close(n)

	webhook := r.config.Webhook
	r.config.Webhook = ""
	r.close(r.start()) // a start without the flag leaves the file alone
	r.config.Webhook = webhook

	receiver.open()
	n = r.start()
	r.awaitNoticesSent()
	r.close(n)
	r.close(r.start())
	accepted := receiver.list()
	same(t, "deliveries", fmt.Sprint(len(accepted)), "350")
	same(t, "different notices", fmt.Sprint(len(slices.Compact(accepted))), "350")
	same(t, "the body has the customer", fmt.Sprint(strings.Contains(accepted[0], `"key":{"org":"acme"}`)), "true")
}

// The literal file pins the format.
func TestSavedNoticesKeepTheirThreeDays(t *testing.T) {
	r, receiver := newRestartsWithReceiver(t)
	receiver.open()
	ago := func(d time.Duration) string { return time.Now().Add(-d).Format(time.RFC3339) }
	r.must(os.WriteFile(r.config.Snapshot+".notices", fmt.Appendf(nil, `{"version":1,"notices":[`+
		`{"id":"old","body":"e30=","since":%q},{"id":"recent","body":"e30=","since":%q}]}`, ago(73*time.Hour), ago(70*time.Hour)), 0o600))
	n := r.start()
	r.awaitNoticesSent()
	same(t, "deliveries", fmt.Sprint(receiver.list()), "[recent {}]")
	same(t, "the fault", describeWebhook(n.WebhookStats(), 0, time.Now()),
		"has dropped webhooks (undelivered for three days); 1 since it started. weir usage lists the customers above a threshold")
}

func TestDamagedFileOfNoticesIsAFault(t *testing.T) {
	r, _ := newRestartsWithReceiver(t)
	r.must(os.WriteFile(r.config.Snapshot+".notices", []byte(`{"version":1,"notices":[{"id":"cut`), 0o600))
	n := r.start()
	r.awaitNoticesSent()
	same(t, "the cause", strings.ReplaceAll(n.WebhookStats().LastDrop, r.config.Snapshot, "FILE"),
		"cannot load the notices in FILE.notices.damaged: the file is damaged, or has another format")
	same(t, "the copy is kept", fmt.Sprint(exists(r.config.Snapshot+".notices.damaged")), "true")
}
