package node

import (
	"log/slog"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/webhook"
	"weir/limiter"
)

func TestDroppedWebhooksAreAFaultForAnHour(t *testing.T) {
	now := time.Now()
	stats := webhook.Stats{Dropped: 2, Failures: 9, LastDrop: "status 410", DroppedAt: now}
	for since, want := range map[time.Duration]string{
		time.Hour - 1: "has dropped webhooks (status 410); 2 since it started. weir usage lists the customers above a threshold",
		time.Hour:     "",
	} {
		if got := describeWebhook(stats, 0, now.Add(since)); got != want {
			t.Errorf("after %s: got %q, want %q", since, got, want)
		}
	}
}

func TestNoticeIsASentenceThatMentionsNobody(t *testing.T) {
	ends := time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC)
	for want, e := range map[string]limiter.Event{
		"The quota `all` has reached 80%: 4,000 of 5,000 are used, until 2026-02-01 00:00 UTC.": {Threshold: 80, Used: 4000},
		"The quota `all` of `org='&lt;!channel&gt;\ufffd&amp; team=a` has refused a request that did not fit: 4,900 of 5,000 are used, until 2026-02-01 00:00 UTC.": {
			Threshold: 100, Used: 4900, Key: map[string]string{"team": "a", "org": "`<!channel>\n&"},
		},
	} {
		e.Bucket, e.Limit, e.Ends = "all", 5000, ends
		if got := describeEvent(e); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// slowReceiver accepts each webhook after 11 seconds.
type slowReceiver struct{}

func (slowReceiver) RoundTrip(*http.Request) (*http.Response, error) {
	time.Sleep(11 * time.Second)
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

func TestNoticeThatWaitsAMinuteIsAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := webhook.New(webhook.Config{URL: "https://receiver.invalid", Log: slog.New(slog.DiscardHandler), Transport: slowReceiver{}})
		defer s.Close(t.Context())
		for i := range 500 {
			s.Send(strconv.Itoa(i), nil)
		}
		after := func(d time.Duration) string {
			time.Sleep(d)
			return describeWebhook(s.Stats(), s.LongestWait(), time.Now())
		}
		same(t, "before", after(time.Minute-1), "")
		same(t, "after a minute", after(1),
			"cannot deliver webhooks (one has waited 1m0s), and keeps trying; 460 queued. Check the receiver of --webhook")
		same(t, "in the end", after(time.Hour), "")
	})
}
