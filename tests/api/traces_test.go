package api

import (
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	collectorpb "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	commonpb "go.opentelemetry.io/proto/slim/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// collector receives spans by OTLP over HTTP.
type collector struct {
	t *testing.T
	*httptest.Server

	mu    sync.Mutex
	spans []*tracepb.Span
	nodes map[string]string // the attributes of their resources
}

func startCollector(t *testing.T) *collector {
	t.Helper()
	c := &collector{t: t, nodes: map[string]string{}}
	c.Server = httptest.NewServer(c)
	t.Cleanup(c.Close)
	return c
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	var batch collectorpb.ExportTraceServiceRequest
	if err != nil || r.Method != http.MethodPost || r.URL.Path != "/v1/traces" || r.Header.Get("Content-Type") != "application/x-protobuf" || proto.Unmarshal(body, &batch) != nil {
		c.t.Errorf("%s %s %v: %x (%v)", r.Method, r.URL, r.Header, body, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, of := range batch.ResourceSpans {
		about := attributesOf(of.Resource.Attributes)
		for _, scope := range of.ScopeSpans {
			c.spans = append(c.spans, scope.Spans...)
			for _, s := range scope.Spans {
				c.nodes[hex.EncodeToString(s.SpanId)] = about
			}
		}
	}
	w.Header().Set("Content-Type", "application/x-protobuf")
}

// attributesOf returns the attributes by name, without those of the library.
func attributesOf(attributes []*commonpb.KeyValue) string {
	var out []string
	for _, a := range attributes {
		if strings.HasPrefix(a.Key, "telemetry.sdk.") {
			continue
		}
		value := ""
		switch v := a.Value.Value.(type) {
		case *commonpb.AnyValue_StringValue:
			value = v.StringValue
		case *commonpb.AnyValue_IntValue:
			value = fmt.Sprint(v.IntValue)
		case *commonpb.AnyValue_BoolValue:
			value = fmt.Sprint(v.BoolValue)
		default:
			value = fmt.Sprintf("%T", v)
		}
		out = append(out, a.Key+"="+value)
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// received returns the spans as text, each followed by its children.
func (c *collector) received() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := map[string]string{}
	for _, s := range c.spans {
		known[string(s.SpanId)] = s.Name
	}
	var out []string
	for _, s := range c.spans {
		parent := "root"
		if len(s.ParentSpanId) > 0 {
			parent = "below " + hex.EncodeToString(s.ParentSpanId)
			if name, ok := known[string(s.ParentSpanId)]; ok {
				parent = "below " + name
			}
		}
		if s.StartTimeUnixNano == 0 || s.EndTimeUnixNano < s.StartTimeUnixNano || len(s.TraceId) != 16 || len(s.SpanId) != 8 {
			c.t.Errorf("span %v", s)
		}
		kind := strings.ToLower(strings.TrimPrefix(s.Kind.String(), "SPAN_KIND_"))
		if s.Status.GetCode() == tracepb.Status_STATUS_CODE_ERROR {
			kind += " failed"
		}
		out = append(out, fmt.Sprintf("%s (%s, %s): %s", s.Name, kind, parent, attributesOf(s.Attributes)))
	}
	slices.Sort(out)
	return out
}

const (
	callerTrace  = "0af7651916cd43dd8448eb211c80319c"
	callerSpan   = "b7ad6b7169203331"
	personalText = "personal"
)

// trace sends a call with a trace header, and returns the status of the answer.
func trace(t *testing.T, url, flags, body string) int {
	t.Helper()
	req, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if flags != "" {
		req.Header.Set("Traceparent", "00-"+callerTrace+"-"+callerSpan+"-"+flags)
		req.Header.Set("Tracestate", "vendor=1")
	}
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	status, _ := nodetest.ReadAnswer(client.Do(req))
	return status
}

// The span of a call is a child of the caller's span. Forwarding to another node adds a child.
func TestCallContinuesTheTraceOfItsCaller(t *testing.T) {
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "1") // sends spans at once
	to := startCollector(t)
	c := nodetest.Start(t, 0, nodetest.DefaultPolicy(t), testclock.New())
	for _, name := range []string{"one", "two"} {
		c.Add(func(c *daemon.Config) {
			c.Name, c.Collector = name, &node.Collector{URL: to.URL + "/v1/traces", Timeout: time.Minute}
		})
	}
	nodes := c.Nodes

	// One of the two nodes owns the buckets of the caller, and the other one forwards to it.
	const caller = `"caller":{"account":"` + personalText + `","ip":"192.0.2.77"}`
	request := `{"route":"POST /auth/forgot","email":"` + personalText + `@example.org",` + caller + `}`
	for _, node := range nodes {
		api := "http://" + node.Self().HTTP
		same(t, "decide", fmt.Sprint(trace(t, api+"/v1/decide", "01", nodetest.Array(3, request))), "200")
	}
	one := "http://" + nodes[0].Self().HTTP
	same(t, "bad in part", fmt.Sprint(trace(t, one+"/v1/decide", "", `[{"route":"nowhere"},{"route":"GET /dl/*",`+caller+`}]`)), "200")
	same(t, "bad", fmt.Sprint(trace(t, one+"/v1/decide", "", `{`)), "400")
	same(t, "allowance", fmt.Sprint(trace(t, one+"/v1/allowances/nothing", "", `{}`)), "404")
	same(t, "not sampled", fmt.Sprint(trace(t, one+"/v1/decide", "00", request)), "200")
	status, _ := nodetest.Get(t, one+"/healthz")
	same(t, "no decision", fmt.Sprint(status), "200")

	owner := "one"
	for i, node := range nodes {
		if node.Cluster().Stats().Forwarded.Load() > 0 {
			owner = []string{"two", "one"}[i]
		}
	}
	const route = "http.request.method=POST http.response.status_code=%d http.route=%s weir.allowed=%d weir.degraded=false weir.path=%s weir.refused=%d weir.requests=%d"
	call := func(parent, route string) string {
		_, path, _ := strings.Cut(route, "http.route=")
		path, _, _ = strings.Cut(path, " ")
		return "POST " + path + " (server, " + parent + "): " + route
	}
	below := "below " + callerSpan
	// Of five a minute the first three are allowed, and two of the others.
	first, second := "local", "forwarded"
	if owner == "two" {
		first, second = second, first
	}
	want := []string{
		"ask another node (client, below POST /v1/decide): weir.peer=" + owner,
		call(below, fmt.Sprintf(route, 200, "/v1/decide", 3, first, 0, 3)),
		call(below, fmt.Sprintf(route, 200, "/v1/decide", 2, second, 1, 3)),
		call("root", fmt.Sprintf(route, 200, "/v1/decide", 1, "local", 0, 2)),
		call("root", fmt.Sprintf(route, 400, "/v1/decide", 0, "local", 0, 1)),
		call("root", fmt.Sprintf(route, 404, "/v1/allowances/{operation}", 0, "local", 0, 1)),
	}
	slices.Sort(want)
	nodetest.Eventually(t, "all spans come", func() bool { return len(to.received()) >= len(want) })
	same(t, "spans", strings.Join(to.received(), "\n"), strings.Join(want, "\n"))
	for _, s := range to.spans {
		if s.TraceState == "vendor=1" != (hex.EncodeToString(s.TraceId) == callerTrace) {
			t.Errorf("trace state %q in trace %x", s.TraceState, s.TraceId)
		}
		if about := to.nodes[hex.EncodeToString(s.SpanId)]; about != "service.instance.id=one service.name=weir service.version=test" &&
			about != "service.instance.id=two service.name=weir service.version=test" {
			t.Errorf("of node %q", about)
		}
	}
	if text := fmt.Sprint(to.spans, to.nodes); strings.Contains(text, personalText) || strings.Contains(text, "192.0.2.77") {
		t.Errorf("spans hold what is personal: %s", text)
	}
}
