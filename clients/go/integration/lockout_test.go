package integration_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
)

// A visitor that closes its sending half ends the request's context, and can still read the answer.
func TestVisitorThatClosesItsSendingHalfIsLockedOut(t *testing.T) {
	node, stop := startNode(`{version: 1, allowances: {log_in: {
		failures: {kind: lockout, key: email, limit: 5, window: 15m, cleared_by_succeed: false}}}}`)
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Failing, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer limits.Close()
	ann := weir.Subject{Email: "ann@example.com"}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
		limits.Allowance(r.Context(), "log_in", weir.AllowanceRequest{Action: weir.Fail, Subject: ann})
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer api.Close()
	var statuses []int
	for range 5 {
		statuses = append(statuses, guessHalfClosed(t, api.Listener.Addr().String()))
	}
	if want := slices.Repeat([]int{401}, 5); !slices.Equal(statuses, want) {
		t.Fatalf("statuses: %v, want %v", statuses, want)
	}
	nodetest.Eventually(t, "Ann is locked out", func() bool {
		d, err := limits.Allowance(t.Context(), "log_in", weir.AllowanceRequest{Action: weir.Peek, Subject: ann})
		return err == nil && !d.Allowed
	})
}

func guessHalfClosed(t *testing.T, address string) (status int) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, "POST /login HTTP/1.1\r\nHost: api\r\n\r\n")
	conn.(*net.TCPConn).CloseWrite()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}
