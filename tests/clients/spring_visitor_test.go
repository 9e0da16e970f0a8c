package clients

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

type springBody struct{ contentType, text string }

var jsonBody = springBody{"application/json", `{"a": "some text"}`}

// springUploads has a body for each handler of Shop.java that reads one.
var springUploads = map[string]springBody{
	"json":            jsonBody,
	"reader":          jsonBody,
	"closed-reader":   jsonBody,
	"stream":          jsonBody,
	"callable-stream": jsonBody,
	"caught":          jsonBody,
	"form":            {"application/x-www-form-urlencoded", "a=some+text"},
	"multipart": {"multipart/form-data; boundary=b",
		"--b\r\nContent-Disposition: form-data; name=a; filename=a\r\n\r\nsome text\r\n--b--\r\n"},
}

// springVisitor has an address and, by default, an account of its own. It comes through a proxy, and forges a first address.
type springVisitor struct {
	t              *testing.T
	host           string
	id             int
	user, password string
	token          string // for Tokens.java, in place of HTTP Basic
	body           springBody
	requests       int
}

// request returns a request such as "GET /path", with HTTP Basic.
func (v *springVisitor) request(line string) *http.Request {
	method, path, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(v.t.Context(), method, "http://"+v.host+path, strings.NewReader(v.body.text))
	if err != nil {
		v.t.Fatal(err)
	}
	v.requests++
	request.Header.Set("X-Forwarded-For", fmt.Sprintf("198.51.100.%d, 203.0.113.%d", v.requests, v.id))
	request.Header.Set("X-Forwarded-Prefix", fmt.Sprint("/x", v.requests))
	request.Header.Set("Content-Type", cmp.Or(v.body.contentType, "text/plain"))
	request.SetBasicAuth(fmt.Sprint("user", v.id, v.user), v.password)
	if v.token != "" {
		request.Header.Set("Authorization", "Bearer "+v.token)
	}
	return request
}

// send uses a new connection, so that the request does not wait for the server's thread of the one before.
func (v *springVisitor) send(request *http.Request) *http.Response {
	v.t.Helper()
	transport := &http.Transport{}
	v.t.Cleanup(transport.CloseIdleConnections)
	response, err := transport.RoundTrip(request)
	if err != nil {
		v.t.Fatal(err)
	}
	return response
}

// repeat returns the statuses of n requests.
func (v *springVisitor) repeat(line string, n int) string {
	var statuses []string
	for range n {
		status, _ := nodetest.ReadAnswer(v.send(v.request(line)), nil)
		statuses = append(statuses, fmt.Sprint(status))
	}
	return strings.Join(statuses, " ")
}

// text returns the body of a response.
func (v *springVisitor) text(line string) string {
	_, body := nodetest.ReadAnswer(v.send(v.request(line)), nil)
	return body
}

// crossOrigin sends a preflight and then a GET, as a browser does. It returns their statuses, and the origin that may read the second.
func (v *springVisitor) crossOrigin(path string) string {
	preflight := v.request("OPTIONS " + path)
	preflight.Header.Set("Origin", "https://app.example")
	preflight.Header.Set("Access-Control-Request-Method", "GET")
	preflight.Header.Del("Authorization")
	status, _ := nodetest.ReadAnswer(v.send(preflight), nil)

	request := v.request("GET " + path)
	request.Header.Set("Origin", "https://app.example")
	response := v.send(request)
	defer response.Body.Close()
	return fmt.Sprint(status, " ", response.StatusCode, " ", response.Header.Get("Access-Control-Allow-Origin"))
}

// guess sends n wrong passwords to Spring's form. It returns the target of each redirect, or else the status.
func (v *springVisitor) guess(path string, n int) string {
	v.body = springBody{"application/x-www-form-urlencoded", "username=ann&password=wrong"}
	var answers []string
	for range n {
		request := v.request("POST " + path)
		request.Header.Del("Authorization")
		response := v.send(request)
		response.Body.Close()
		target, _, _ := strings.Cut(strings.TrimPrefix(response.Header.Get("Location"), "http://"+v.host), ";jsessionid")
		answers = append(answers, cmp.Or(target, fmt.Sprint(response.StatusCode)))
	}
	return strings.Join(answers, " ")
}

// cutUpload sends all but the end of a body.
func (v *springVisitor) cutUpload(path string, body springBody) {
	v.body = body
	var whole strings.Builder
	v.request("POST " + path).Write(&whole)
	conn, err := net.Dial("tcp", v.host)
	if err != nil {
		v.t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, whole.String()[:whole.Len()-len(body.text)/2])
}

// cancelParked cancels a request of HTTP/2 while its asynchronous handler waits.
func (v *springVisitor) cancelParked() {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	v.t.Cleanup(transport.CloseIdleConnections)
	ctx, cancel := context.WithCancel(v.t.Context())
	defer cancel()
	go transport.RoundTrip(v.request("POST /quota/parked").WithContext(ctx))
	eventually(v.t, "the handler waits", func() bool { return v.repeat("GET /is-parked", 1) == "200" })
}
