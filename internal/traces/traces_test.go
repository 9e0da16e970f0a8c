package traces

import (
	"bytes"
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	collectorpb "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestFromEnvironment(t *testing.T) {
	const prefix = "OTEL_EXPORTER_OTLP_"
	for _, tt := range []struct {
		env  string // variables; the common prefix is optional
		want string
	}{
		{"", "none"},
		{"HEADERS=a=b TIMEOUT=x", "none"},
		{"ENDPOINT=http://c:4318", "http://c:4318/v1/traces 10s map[]"},
		{"ENDPOINT=https://c/otlp/", "https://c/otlp/v1/traces 10s map[]"},
		{"TRACES_ENDPOINT=http://c:4318/here", "http://c:4318/here 10s map[]"},
		{"ENDPOINT=http://c:4318 TRACES_ENDPOINT=http://d", "http://d 10s map[]"},
		{"ENDPOINT=http://c HEADERS=api-key=a%20b,x=1=2,, TIMEOUT=2500", "http://c/v1/traces 2.5s map[Api-Key:[a b] X:[1=2]]"},
		{"ENDPOINT=http://c HEADERS=x=1 TRACES_HEADERS=y=2 TIMEOUT=1 TRACES_TIMEOUT=2 PROTOCOL=grpc TRACES_PROTOCOL=http/protobuf", "http://c/v1/traces 2ms map[Y:[2]]"},
		{"ENDPOINT=http://c OTEL_SDK_DISABLED=true", "none"},
		{"ENDPOINT=http://c OTEL_TRACES_EXPORTER=none", "none"},
		{"ENDPOINT=http://c OTEL_TRACES_EXPORTER=NONE", "none"},
		{"ENDPOINT=http://c OTEL_SDK_DISABLED=TRUE", "none"},
		{"ENDPOINT=http://c OTEL_TRACES_EXPORTER=OTLP", "http://c/v1/traces 10s map[]"},
		{"ENDPOINT=http://c PROTOCOL=GRPC", prefix + "PROTOCOL: grpc is not supported; use http/protobuf"},
		{"ENDPOINT=c:4318", prefix + "ENDPOINT: must be a URL that begins with http:// or https://"},
		{"TRACES_ENDPOINT=http://", prefix + "TRACES_ENDPOINT: must be a URL that begins with http:// or https://"},
		{"ENDPOINT=http://c PROTOCOL=grpc", prefix + "PROTOCOL: grpc is not supported; use http/protobuf"},
		{"ENDPOINT=http://c TIMEOUT=1s", prefix + "TIMEOUT: must be a number of milliseconds above 0"},
		{"ENDPOINT=http://c TRACES_TIMEOUT=0", prefix + "TRACES_TIMEOUT: must be a number of milliseconds above 0"},
		{"ENDPOINT=http://c HEADERS=a=1,secret", prefix + "HEADERS: header 2 is not name=value"},
		{"ENDPOINT=http://c HEADERS=a=%zz", prefix + "HEADERS: header 1 is not name=value"},
		{"ENDPOINT=http://c CERTIFICATE=nowhere", prefix + "CERTIFICATE: open nowhere: no such file or directory"},
		{"ENDPOINT=http://c CERTIFICATE=traces.go", prefix + "CERTIFICATE: no certificate in traces.go"},
	} {
		env := map[string]string{}
		for variable := range strings.FieldsSeq(tt.env) {
			name, value, _ := strings.Cut(variable, "=")
			if !strings.HasPrefix(name, "OTEL_") {
				name = prefix + name
			}
			env[name] = value
		}
		c, err := FromEnvironment(func(name string) string { return env[name] })
		got := "none"
		switch {
		case err != nil:
			got = err.Error()
		case c != nil:
			got = fmt.Sprint(c.URL, " ", c.Timeout, " ", c.Headers)
		}
		if got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.env, got, tt.want)
		}
	}
}

// send sends a span to a TLS collector that answers with status and reply. It returns the
// logged error.
func send(t *testing.T, status int, reply *collectorpb.ExportTraceServiceResponse) string {
	t.Helper()
	web := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status == http.StatusFound {
			w.Header().Set("Location", "/elsewhere")
		}
		w.WriteHeader(status)
		body, err := proto.Marshal(reply)
		if err != nil {
			t.Error(err)
		}
		w.Write(body)
	}))
	defer web.Close()
	authority := filepath.Join(t.TempDir(), "ca")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	to, err := FromEnvironment(func(name string) string {
		return map[string]string{
			"OTEL_EXPORTER_OTLP_ENDPOINT":    strings.Replace(web.URL, "//", "//user:password@", 1),
			"OTEL_EXPORTER_OTLP_CERTIFICATE": authority,
		}[name]
	})
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	tracer := New(to, "n", "v", slog.New(slog.NewTextHandler(&log, nil)))
	_, span := tracer.Begin(t.Context(), "/v1/decide", "", "")
	span.End(http.StatusOK)
	tracer.sender.ForceFlush(t.Context()) // Close waits for only two seconds
	tracer.Close(t.Context())
	tracer.Close(t.Context()) // does nothing
	_, logged, _ := strings.Cut(strings.TrimSpace(log.String()), "error=")
	return logged
}

func TestLogsRejectionByCollector(t *testing.T) {
	for _, tt := range []struct {
		status int
		reply  *collectorpb.ExportTraceServiceResponse
		want   string
	}{
		{200, nil, ""},
		{202, &collectorpb.ExportTraceServiceResponse{PartialSuccess: &collectorpb.ExportTracePartialSuccess{ErrorMessage: "well"}}, ""},
		{200, &collectorpb.ExportTraceServiceResponse{PartialSuccess: &collectorpb.ExportTracePartialSuccess{RejectedSpans: 1, ErrorMessage: "too old"}},
			`"1 of 1 spans were rejected: \"too old\""`},
		{302, nil, `"HTTP 302"`},
		{401, nil, `"HTTP 401"`},
	} {
		if got := send(t, tt.status, tt.reply); got != tt.want {
			t.Errorf("after %d %v: %s, want %s", tt.status, tt.reply, got, tt.want)
		}
	}
}

func TestEnvironmentSetsAttributesAndSampling(t *testing.T) {
	for _, tt := range []struct{ variable, value, want string }{
		{"OTEL_SERVICE_NAME", "", "service.instance.id=n service.name=weir service.version=v"},
		{"OTEL_SERVICE_NAME", "limits", "service.instance.id=n service.name=limits service.version=v"},
		{"OTEL_RESOURCE_ATTRIBUTES", "deployment.environment=test", "deployment.environment=test service.instance.id=n service.name=weir service.version=v"},
		{"OTEL_TRACES_SAMPLER", "always_off", ""},
	} {
		t.Run(tt.variable+"="+tt.value, func(t *testing.T) {
			t.Setenv(tt.variable, tt.value)
			t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "1")
			batches := make(chan string, 1)
			web := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				var batch collectorpb.ExportTraceServiceRequest
				body, err := io.ReadAll(r.Body)
				if err != nil || proto.Unmarshal(body, &batch) != nil {
					t.Errorf("%v: %x", err, body)
					return
				}
				var attributes []string
				for _, a := range batch.ResourceSpans[0].Resource.Attributes {
					if !strings.HasPrefix(a.Key, "telemetry.sdk.") {
						attributes = append(attributes, a.Key+"="+a.Value.GetStringValue())
					}
				}
				slices.Sort(attributes)
				batches <- strings.Join(attributes, " ")
			}))
			defer web.Close()
			tracer := New(&Collector{URL: web.URL, Timeout: time.Minute}, "n", "v", slog.New(slog.DiscardHandler))
			_, span := tracer.Begin(t.Context(), "/v1/decide", "", "")
			span.End(http.StatusOK)
			if tt.want != "" {
				if got := <-batches; got != tt.want {
					t.Errorf("got %s, want %s", got, tt.want)
				}
			}
			tracer.Close(t.Context())
			if len(batches) > 0 {
				t.Errorf("got another batch: %s", <-batches)
			}
		})
	}
}

// The queue overflows while the collector hangs. Neither the calls nor Close may wait for it.
func TestHangingCollectorDelaysNothing(t *testing.T) {
	t.Setenv("OTEL_BSP_MAX_QUEUE_SIZE", "20")
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "1")
	arrived := make(chan struct{}, 1)
	web := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // else the server does not notice that the client has left
		arrived <- struct{}{}
		<-r.Context().Done()
	}))
	defer web.Close()
	var log bytes.Buffer
	tracer := New(&Collector{URL: web.URL, Timeout: time.Hour}, "n", "v", slog.New(slog.NewTextHandler(&log, nil)))
	call := func() {
		_, span := tracer.Begin(t.Context(), "/v1/decide", "", "")
		span.End(http.StatusOK)
	}
	call()
	<-arrived
	for range 100 {
		call()
	}
	ended, end := context.WithCancel(t.Context())
	end()
	tracer.Close(ended)
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `msg="the last traces could not be sent in time"`) {
		t.Errorf("the log is %s", got)
	}
}

func TestDisabledTracerAllocatesNothing(t *testing.T) {
	tracer := New(nil, "n", "v", nil)
	defer tracer.Close(t.Context())
	allocations := testing.AllocsPerRun(100, func() {
		ctx, span := tracer.Begin(t.Context(), "/v1/decide", "", "")
		span.AddRequests(1)
		span.AddDecision(true, false)
		Forward(ctx, "two")("")
		span.End(http.StatusOK)
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
