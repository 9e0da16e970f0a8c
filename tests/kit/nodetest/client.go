package nodetest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/yamljson"
	"weir/tests/kit/apitest"
)

// IdleTimeout is for HTTP transports. They may open a connection that they do not need. A node closes
// it with a 408 after ten seconds, which could cross with a call.
const IdleTimeout = time.Second

// Client asks nodes over HTTP, each call another one. The test fails if an answer is not as
// openapi.yaml describes it.
type Client struct {
	T     testing.TB
	HTTP  *http.Client
	nodes func() []string // addresses of their HTTP APIs
	calls atomic.Int64
}

// NewClient returns a client of the nodes whose HTTP APIs have these addresses.
func NewClient(t testing.TB, addresses ...string) *Client {
	t.Helper()
	return clientOf(t, customDocument, func() []string { return addresses })
}

func clientOf(t testing.TB, document func() (*apitest.Document, error), nodes func() []string) *Client {
	t.Helper()
	d, err := document()
	if err != nil {
		t.Fatal(err)
	}
	checked := &apitest.Transport{
		Next: &http.Transport{MaxIdleConnsPerHost: 128, IdleConnTimeout: IdleTimeout}, Document: d,
		Report: func(err error) { t.Errorf("not as openapi.yaml says: %v", err) },
	}
	c := &Client{T: t, HTTP: &http.Client{Transport: checked}, nodes: nodes}
	t.Cleanup(c.HTTP.CloseIdleConnections)
	return c
}

// The description of the API for the built-in policy, and for any policy.
var (
	strictDocument = sync.OnceValues(func() (*apitest.Document, error) { return readDocument("openapi.yaml") })
	customDocument = sync.OnceValues(func() (*apitest.Document, error) { return readDocument("openapi.yaml", "openapi-custom.yaml") })
)

func readDocument(names ...string) (*apitest.Document, error) {
	root, err := moduleRoot()
	if err != nil {
		return nil, err
	}
	files := make([][]byte, len(names))
	for i, name := range names {
		if files[i], err = os.ReadFile(filepath.Join(root, "httpfront", name)); err != nil {
			return nil, err
		}
	}
	text, err := yamljson.Merge(files...)
	if err != nil {
		return nil, err
	}
	return apitest.Read(text)
}

// Next returns the address of the node that is next to be asked.
func (c *Client) Next() string {
	nodes := c.nodes()
	return nodes[c.calls.Add(1)%int64(len(nodes))]
}

// Post posts a body to the next node.
func (c *Client) Post(path, contentType, body string) (status int, answer string) {
	c.T.Helper()
	resp, err := c.HTTP.Post("http://"+c.Next()+path, contentType, strings.NewReader(body))
	if err != nil {
		c.T.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		c.T.Fatal(err)
	}
	return resp.StatusCode, string(data)
}

// Decide posts one request, or an array of them, to /v1/decide. It returns the answer as
// it was sent, and fails the test unless that has status 200.
func (c *Client) Decide(body string) string {
	c.T.Helper()
	return c.ask("/v1/decide", body)
}

// DecideMany asks for n decisions about the same request in one call.
func (c *Client) DecideMany(n int, request string) []Decision {
	c.T.Helper()
	return Parse[[]Decision](c.T, c.Decide(Array(n, request)))
}

// Check is Decide for /v1/check.
func (c *Client) Check(body string) string {
	c.T.Helper()
	return c.ask("/v1/check", body)
}

// Allowance is Decide for an operation.
func (c *Client) Allowance(operation, body string) string {
	c.T.Helper()
	return c.ask("/v1/allowances/"+operation, body)
}

func (c *Client) ask(path, body string) string {
	c.T.Helper()
	status, answer := c.Post(path, "application/json", body)
	if status != http.StatusOK {
		c.T.Fatalf("%s %s: HTTP %d: %s", path, body, status, answer)
	}
	return answer
}

// Left peeks at the buckets of a request, and returns "bucket=remaining" of each, in order.
func (c *Client) Left(request string) string {
	c.T.Helper()
	peek := strings.TrimSuffix(request, "}") + `,"action":"peek"}`
	var out []string
	for _, b := range Parse[Decision](c.T, c.Decide(peek)).Buckets {
		out = append(out, fmt.Sprintf("%s=%d", b.Bucket, b.Remaining))
	}
	return strings.Join(out, " ")
}

// Array returns a JSON array with n times the same request.
func Array(n int, request string) string {
	return "[" + strings.TrimSuffix(strings.Repeat(request+",", n), ",") + "]"
}

// Decision is the answer to one request for a decision, or about an operation.
type Decision struct {
	Allowed  bool              `json:"allowed"`
	Reason   string            `json:"reason"`
	Status   int               `json:"status"`
	Headers  map[string]string `json:"headers"`
	Body     map[string]any    `json:"body"`
	Effects  []string          `json:"effects"`
	Degraded bool              `json:"degraded"`
	Taken    bool              `json:"taken"`

	ReservedAt string  `json:"reserved_at"`
	Hold       string  `json:"hold"`
	HoldFor    float64 `json:"hold_for"`
	Refundable []any   `json:"refundable"`

	EnforcedFor *float64 `json:"enforced_for"`

	Buckets []struct {
		Bucket     string  `json:"bucket"`
		Allowed    bool    `json:"allowed"`
		Limit      int64   `json:"limit"`
		Remaining  int64   `json:"remaining"`
		RetryAfter float64 `json:"retry_after"`
		ResetAfter float64 `json:"reset_after"`
		Debt       int64   `json:"debt"`
		Used       int64   `json:"used"`
		Enforced   *bool   `json:"enforced"`
		Never      bool    `json:"never"`
	} `json:"buckets"`
	Error map[string]any `json:"error"`

	// Only in the answer to a peek at slow mode.
	RetryAfter    *float64 `json:"retry_after"`
	NextAllowedAt *string  `json:"next_allowed_at"`
	CanBypass     *bool    `json:"can_bypass"`
}

// Parse decodes JSON, and fails the test if that has members which T lacks.
func Parse[T any](t testing.TB, text string) T {
	t.Helper()
	var v T
	dec := json.NewDecoder(strings.NewReader(text))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&v); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return v
}

// Get asks without a Client. It returns status and body, or 0 and the error.
func Get(t testing.TB, url string) (status int, body string) {
	t.Helper()
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	return ReadAnswer(client.Get(url))
}

// ReadAnswer reads what an http.Client returns: status and body, or 0 and the error.
func ReadAnswer(resp *http.Response, err error) (status int, body string) {
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(data)
}
