package weir

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestMethodsHashBytesAsLimitDoes(t *testing.T) {
	request := Request{Params: map[string]string{"org": "\xff"}, Caller: Caller{Account: "\xfe"}}
	same(t, "request", string(request.appendJSON(nil)), `{"params":{"org":"`+hashed("\xff")+`"},"caller":{"account":"`+hashed("\xfe")+`"}}`)
}

func TestMissingAddressIsLoggedOnce(t *testing.T) {
	node := httptest.NewServer(respond(200, "application/json", `{"allowed":false,"status":403,"reason":"no_identity","headers":{},"effects":[],"buckets":[]}`))
	defer node.Close()
	var log strings.Builder
	client, err := New(Config{Nodes: []string{node.URL}, WhenAway: Closed, Timeout: time.Minute, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for range 2 {
		w := httptest.NewRecorder()
		r := httptest.NewRequest("GET", "/", nil)
		r.RemoteAddr = "@" // a Unix socket
		client.Limit(noContent, Options{}).ServeHTTP(w, r)
		same(t, "status", w.Code, 403)
	}
	same(t, "lines", strings.Count(log.String(), "set the IP in Options.Caller"), 1)
}
