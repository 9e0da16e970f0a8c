package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/limiter"
)

func TestLastNodeLogsEveryNoticeThatItDrops(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	}))
	defer receiver.Close()
	var log bytes.Buffer
	n, err := openAlone(t, Config{Webhook: receiver.URL, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 350 {
		n.notify(limiter.Event{ID: fmt.Sprint("notice", i)})
	}
	same(t, "the stop", fmt.Sprint(n.Close(t.Context())), "<nil>")
	named := 0
	for line := range strings.Lines(log.String()) {
		if _, ids, ok := strings.Cut(line, `level=WARN msg="webhooks dropped at the stop"`); ok {
			named += strings.Count(ids, "notice")
		}
	}
	same(t, "notices in the log", fmt.Sprint(named), "350")
}
