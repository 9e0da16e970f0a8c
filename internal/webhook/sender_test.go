package webhook

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const hang = -1 // instead of a status

// receiver is a transport that records attempts, and answers them in virtual time.
type receiver struct {
	*Sender
	answer func(id string, attempt int) (status int, retryAfter string)
	began  time.Time
	log    bytes.Buffer

	mu       sync.Mutex
	attempts map[string][]time.Duration // since began, by ID
	last     *http.Request
}

func newReceiver(t *testing.T, answer func(id string, attempt int) (int, string)) *receiver {
	r := &receiver{answer: answer, began: time.Now(), attempts: make(map[string][]time.Duration)}
	r.Sender = New(Config{URL: "https://user:pass@receiver.invalid/token", UserAgent: "weir", Log: slog.New(slog.NewTextHandler(&r.log, nil)), Transport: r})
	t.Cleanup(func() {
		if r.emptied == nil {
			r.Close(t.Context()) // has ended
		}
	})
	return r
}

func (r *receiver) RoundTrip(req *http.Request) (*http.Response, error) {
	id := req.Header.Get("Webhook-Id")
	r.mu.Lock()
	r.attempts[id], r.last = append(r.attempts[id], time.Since(r.began)), req
	attempt := len(r.attempts[id])
	r.mu.Unlock()
	status, retryAfter := r.answer(id, attempt)
	if status == hang {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	return &http.Response{StatusCode: status, Header: http.Header{"Retry-After": {retryAfter}, "Location": {"/other"}}, Body: http.NoBody}, nil
}

// after lets time pass, and returns the times of an event's attempts.
func (r *receiver) after(d time.Duration, id string) []time.Duration {
	time.Sleep(d)
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.attempts[id])
}

func (r *receiver) expect(t *testing.T, want Stats) {
	t.Helper()
	got := r.Stats()
	if got.DroppedAt = (time.Time{}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func always(status int) func(string, int) (int, string) {
	return func(string, int) (int, string) { return status, "" }
}

// The signatures are those of the specification's library for Python.
func TestRequestHasASignatureForEachSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReceiver(t, always(204))
		r.SetSecrets(Secrets{bytes.Repeat([]byte("a"), 24), bytes.Repeat([]byte("b"), 32)})
		r.Send("evt_1", []byte(`{"used":8}`))
		r.after(0, "")
		body, _ := io.ReadAll(r.last.Body)
		got := fmt.Sprint(r.last.Method, " ", r.last.Header, " ", string(body))
		const want = "POST map[Authorization:[Basic dXNlcjpwYXNz] Content-Type:[application/json] User-Agent:[weir] Webhook-Id:[evt_1] " +
			`Webhook-Signature:[v1,NTzRgWLnJnSXwzypESfrIJyvEFZ3OCQSkaH6OykGmbY= v1,nqluQeOnkbpZ5S+qq+CKGQILmw5nGdMS5VqnQzSW/SE=] Webhook-Timestamp:[946684800]] {"used":8}`
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		r.expect(t, Stats{Delivered: 1})
	})
}

func TestRetriesBackOffForThreeDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReceiver(t, always(500))
		r.Send("a", nil)
		r.Send("a", nil) // is queued already
		r.after(2*time.Second, "a")
		r.expect(t, Stats{Failures: 2, Queued: 1, Failing: 1, LastFailure: "status 500"})
		times, most := r.after(100*time.Hour, "a"), time.Second
		for i := range times[1:] {
			if delay := times[i+1] - times[i]; delay > most || delay < most*3/4 {
				t.Fatalf("retry %d came after %s, want up to a quarter less than %s", i+1, delay, most)
			}
			most = min(2*most, 10*time.Minute)
		}
		if last := times[len(times)-2:]; last[0] >= 72*time.Hour || last[1] < 72*time.Hour {
			t.Errorf("the last attempts were at %v", last)
		}
		r.expect(t, Stats{Dropped: 1, Failures: uint64(len(times)), LastFailure: "status 500", LastDrop: "status 500"})
	})
}

func TestStatusDecidesAboutTheNextAttempt(t *testing.T) {
	for _, c := range []struct {
		status           int
		retryAfter, want string // the attempts of the event, and of one that follows at once
	}{
		{200, "", "[0s] [0s]"},
		{307, "30", "[0s 30s] [0s]"},
		{410, "", "[0s] [0s]"},
		{429, "Sat, 01 Jan 2000 00:02:00 GMT", "[0s 2m0s] [1s]"},
		{502, "5", "[0s 5s] [1s]"},
		{503, "999999999", "[0s 1h0m0s] [0s]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newReceiver(t, func(id string, attempt int) (int, string) {
				if id == "a" && attempt == 1 {
					return c.status, c.retryAfter
				}
				return 200, ""
			})
			r.Send("a", nil)
			r.after(0, "")
			r.Send("b", nil)
			if got := fmt.Sprint(r.after(2*time.Hour, "a"), r.after(0, "b")); got != c.want {
				t.Errorf("%d: got %s, want %s", c.status, got, c.want)
			}
		})
	}
}

func TestEventsThatHangDoNotHoldUpOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReceiver(t, func(id string, _ int) (int, string) {
			if strings.HasPrefix(id, "bad") {
				return hang, ""
			}
			return 200, ""
		})
		r.Send("bad", nil)
		r.Send("first", nil)
		for i := range 100 {
			r.Send(fmt.Sprint("bad", i), nil)
		}
		r.after(10*time.Minute, "")
		r.Send("second", nil)
		if got := fmt.Sprint(r.after(0, "first"), r.after(0, "second"), r.Stats().LastFailure); got != "[0s] [10m0s]no answer within 15s" {
			t.Errorf("got %s", got)
		}
	})
}

func TestFullQueueDropsNewEventsWithoutWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReceiver(t, always(hang))
		for i := range maxQueued + 2 {
			r.Send(fmt.Sprint(i), nil)
		}
		if waited := time.Since(r.began); waited != 0 {
			t.Errorf("Send waited for %s", waited)
		}
		r.expect(t, Stats{Dropped: 2, Queued: maxQueued, LastDrop: "the queue is full"})
	})
}

func TestCloseTriesOnceMoreAndLogsTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReceiver(t, func(id string, attempt int) (int, string) {
			if attempt == 1 {
				return 503, "600"
			}
			return map[string]int{"accepted": 200, "refused": 500, "hangs": hang}[id], ""
		})
		for _, id := range []string{"accepted", "refused", "hangs"} {
			r.Send(id, nil)
		}
		r.after(time.Second, "")
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		r.DropAtStop(r.Close(ctx))
		if took := time.Since(r.began); took != 3*time.Second {
			t.Errorf("Close ended at %s", took)
		}
		r.Send("late", nil)
		r.expect(t, Stats{Delivered: 1, Dropped: 3, Failures: 4, LastFailure: "status 500", LastDrop: "the node stops"})
		for _, want := range []string{`delivered" dropped=2`, `WARN msg="webhooks dropped at the stop" events=hangs,refused`, `dropped" event=late`} {
			if !strings.Contains(r.log.String(), want) {
				t.Errorf("the log lacks %s:\n%s", want, &r.log)
			}
		}
	})
}
