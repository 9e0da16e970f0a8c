package main

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

func TestProbeTakesCurlsFlagsAndExitsByItsVerdict(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) > 2 {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		body, _ := io.ReadAll(r.Body)
		_, password, _ := r.BasicAuth()
		got := fmt.Sprintln(r.Method, r.Host, r.RequestURI, password, r.Header["Key"], r.Header.Get("Content-Type"), string(body))
		if want := "PUT shop /secret?secret secret [a,secret] application/x-www-form-urlencoded a=1,2&b=secret\n"; got != want {
			t.Errorf("the server got %q, want %q", got, want)
		}
	}))
	defer server.Close()
	save := func(content []byte) string {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	ca := save(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	form := save([]byte("b=secret\n"))
	url := "https://ann:secret@" + server.Listener.Addr().String() + "/secret?secret"
	common := []string{"probe", "-m", "60", "-X", "PUT", "-H", "Key: a,secret", "-H", "Host: shop", "-d", "a=1,2", "-d", "@" + form, url}
	for _, c := range []struct {
		args []string
		exit int
		want string
	}{
		{[]string{"--yes", "--cacert", ca}, exitOK, "ok     2 requests were served, and the next was refused (429)\n"},
		{[]string{"--yes", "--cacert", ca, "--expect", "1", "--window", "1d", "--json"}, exitFailed, `{"verdict":"fault","served":2,"requests":2,"findings":[{"level":"fault","subject":"limit","text":`},
		{[]string{"--yes"}, exitUsage, "UNSURE the certificate is not trusted"},
		{[]string{"--cacert", form}, exitUsage, "weir: --cacert: " + form + " has no certificate"},
		{[]string{"-H", "Key:", "secret"}, exitUsage, "weir: unexpected argument; give one URL"},
		{[]string{"--window=-1s"}, exitUsage, "weir: --window: "},
		{nil, exitUsage, "weir: PUT may change data"},
	} {
		requests.Store(0)
		exit, stdout, stderr := command(append(common, c.args...)...)
		if got := stdout + stderr; exit != c.exit || !strings.HasPrefix(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%s: exit %d, %q; want %d, %q", c.args, exit, got, c.exit, c.want)
		}
	}
}
