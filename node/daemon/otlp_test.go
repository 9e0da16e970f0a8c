package daemon

import (
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"weir/internal/traces"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// lines receives what is written to it.
type lines chan string

func (l lines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

// The collector demands a client certificate, is unavailable at first, and then refuses.
func TestRetriesCompressesAndAuthenticates(t *testing.T) {
	var calls atomic.Int64
	web := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := must(io.ReadAll(must(gzip.NewReader(r.Body))))
		_, password, _ := r.BasicAuth()
		got := fmt.Sprintln(r.URL, password, r.Header["Api-Key"], bytes.Contains(body, []byte("POST /v1/decide")))
		if want := "/v1/traces?key=secret1 secret2 [secret3] true\n"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if calls.Add(1) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusForbidden)
	}))
	web.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	web.StartTLS()
	defer web.Close()
	save := func(kind string, der []byte) string {
		path := filepath.Join(t.TempDir(), "pem")
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for name, value := range map[string]string{
		"ENDPOINT":           strings.Replace(web.URL, "//", "//user:secret2@", 1) + "?key=secret1",
		"HEADERS":            "api-key=secret3",
		"COMPRESSION":        "gzip",
		"TIMEOUT":            "600000",
		"CERTIFICATE":        save("CERTIFICATE", web.Certificate().Raw),
		"CLIENT_CERTIFICATE": save("CERTIFICATE", web.Certificate().Raw),
		"CLIENT_KEY":         save("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey))),
	} {
		t.Setenv("OTEL_EXPORTER_OTLP_"+name, value)
	}
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "1")
	log := make(lines, 10)
	tracer := traces.New(withUploader(must(traces.FromEnvironment(os.Getenv))), "n", "v", slog.New(slog.NewTextHandler(log, nil)))
	defer tracer.Close(t.Context())
	_, span := tracer.Begin(t.Context(), "/v1/decide", "", "")
	span.End(http.StatusOK)
	if line := <-log; calls.Load() != 2 || !strings.Contains(line, "403 Forbidden") || strings.Contains(line, "secret") {
		t.Errorf("after %d calls: %s", calls.Load(), line)
	}
}

func TestEmbeddedNodeLinksNoGRPC(t *testing.T) {
	for root, want := range map[string]bool{"weir/node": false, "weir/httpfront": false, "weir/node/daemon": true} {
		packages := must(exec.Command("go", "list", "-deps", root).Output())
		if got := bytes.Contains(packages, []byte("google.golang.org/grpc")); got != want {
			t.Errorf("%s imports gRPC: %t, want %t", root, got, want)
		}
	}
}
