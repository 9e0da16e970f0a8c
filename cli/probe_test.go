package cli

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
			w.Header().Set("Retry-After", "43200") // as from a leaky bucket of 2 a day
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
		{[]string{"--yes", "--cacert", ca}, exitOK, "ok     2 requests were served, and the next was refused (429, Retry-After: 43200)\n"},
		{[]string{"--yes", "--cacert", ca, "--expect", "1", "--window", "1d", "--json"}, exitFailed, `{"verdict":"fault","served":2,"requests":3,"findings":[{"level":"fault","subject":"limit","text":`},
		{[]string{"--yes"}, exitUsage, "UNSURE the certificate is not trusted"},
		{[]string{"--cacert", form}, exitUsage, "weir: --cacert: " + form + " has no certificate"},
		{[]string{"-H", "Key:", "secret"}, exitUsage, "weir: unexpected argument; give one URL"},
		{[]string{"-k"}, exitUsage, "weir: unknown flag -k; curl's other flags are not supported"},
		{[]string{"-uann:secret"}, exitUsage, "weir: unknown flag -u; curl's other flags are not supported"},
		{[]string{"--user=ann:secret"}, exitUsage, "weir: unknown flag --user; curl's other flags are not supported"},
		{[]string{"--key", "secret"}, exitUsage, "weir: unknown flag --key; curl's other flags are not supported"},
		{[]string{"--expct=secret"}, exitUsage, `weir: unknown flag --expct; did you mean "--expect"?`},
		{[]string{"--head"}, exitUsage, "weir: unknown flag --head; curl's other flags are not supported"},
		{[]string{"--url", url}, exitUsage, "weir: give one URL"},
		{[]string{"-b", "secret.txt"}, exitUsage, "weir: -b needs cookies"},
		{[]string{"--data-raw"}, exitUsage, "weir: --data-raw: the body is missing"},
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

func TestProbeTakesABrowsersCopyAsCurl(t *testing.T) {
	requests := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- fmt.Sprintf("%s %s %s %s", r.Method, r.Header["Cookie"], r.Header["Accept-Encoding"], body)
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "body")
	if err := os.WriteFile(file, []byte("a\r\nb\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stdout, stderr := command("probe", "-m", "60", "--url", server.URL); !strings.Contains(stdout, "the first request was refused") {
		t.Errorf("--url: %s%s", stdout, stderr)
	} else {
		<-requests
	}
	for want, args := range map[string][]string{
		"POST [] [] @a,b":           {"--data-raw", "@a,b"},
		"POST [] [] ":               {"--data-raw", ""},
		"POST [] [] a=1":            {"--data-raw=a=1"},
		"POST [] [] ----form\r\n":   {"--data-raw", "----form\r\n"},
		"POST [] [] a\r\nb\n":       {"--data-binary", "@" + file},
		"GET [a=1,2; b=2; c=3] [] ": {"-b", "a=1,2; b=2", "--cookie", "c=3"},
		"GET [] [br] ":              {"-H", "Accept-Encoding: br"},
		"GET [] [] ":                {"-H", "Accept-Encoding: br", "--compressed"},
	} {
		_, _, stderr := command(append([]string{"probe", server.URL, "--yes", "-m", "60"}, args...)...)
		if stderr != "" {
			t.Errorf("%q: %s", args, stderr)
		} else if got := <-requests; got != want {
			t.Errorf("%q: the server got %q, want %q", args, got, want)
		}
	}
}
