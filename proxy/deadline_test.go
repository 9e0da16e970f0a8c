package proxy

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestApplicationGetsOnlyTheRestOfATimeout(t *testing.T) {
	t.Parallel()
	const timeout, wait = 900_000, 20 // in milliseconds
	s := startQueuedSite(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Write([]byte(r.Header.Get("Grpc-Timeout") + r.Header.Get("Connect-Timeout-Ms")))
	}))
	c := s.open("GET /", "Grpc-Timeout: 15M", "Connect-Timeout-Ms: 900000")
	s.awaitAsks(1)
	time.Sleep(wait * time.Millisecond)
	s.free()
	_, body := c.answer()
	ofGRPC, ofConnect, _ := strings.Cut(body, "m")
	left, _ := strconv.Atoi(ofGRPC)
	same(t, "both timeouts of "+body, ofGRPC, ofConnect)
	same(t, "the wait is deducted from "+body, 0 < left && left <= timeout-wait, true)
}

func TestWaitIsDeductedOnlyFromAValidTimeout(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, values, want string }{
		{"Grpc-Timeout", "10S", "8500m"},
		{"Grpc-Timeout", "27H", "97198500m"},
		{"Grpc-Timeout", "1999999u", "499m"},
		{"Grpc-Timeout", "1S", "1m"},
		{"Grpc-Timeout", "28H", "28H"},
		{"Grpc-Timeout", "99999999H", "99999999H"},
		{"Grpc-Timeout", "123456789n", "123456789n"},
		{"Grpc-Timeout", "0S", "0S"},
		{"Grpc-Timeout", "-5S", "-5S"},
		{"Grpc-Timeout", "5000", "5000"},
		{"Grpc-Timeout", "5S 6S", "5S 6S"},
		{"Connect-Timeout-Ms", "5000", "3500"},
		{"Connect-Timeout-Ms", "5S", "5S"},
	} {
		h := http.Header{c.name: strings.Fields(c.values)}
		deductWait(h, 1500*time.Millisecond)
		same(t, c.name+": "+c.values, strings.Join(h[c.name], " "), c.want)
		same(t, "number of headers", len(h), 1)
	}
}
