package main

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"weir/bench/internal/load"
	"weir/node/daemon"
)

func TestTemplateReadsWeirsAnswersOverTLS(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer right" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, `{"allowed":false}`)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	write := func(text string) string {
		path := filepath.Join(t.TempDir(), "file")
		wide := []byte{0xff, 0xfe} // UTF-16 with a byte order mark
		for _, c := range []byte(strings.ReplaceAll(text, "\n", "\r")) {
			wide = append(wide, c, 0)
		}
		if err := os.WriteFile(path, wide, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	ca := write(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	args := []string{"load", "--target", server.URL, "--template", write("{key}"), "--connections=1", "--rate=1000", "--warmup=0s", "--duration=5ms"}
	var out bytes.Buffer
	for want, more := range map[string][]string{"CA in --ca": nil, "status 401; pass a token": {"--ca", ca}, "--orgs needs --policy": {"--orgs=2"}} {
		if err := run(t.Context(), append(args, more...), &out, io.Discard); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := run(t.Context(), append(args, "--ca", ca, "--token-file", write("admin other\ndecide right\n")), &out, io.Discard); err != nil {
		t.Fatal(err)
	}
	var r load.Result
	if err := json.Unmarshal(out.Bytes(), &r); err != nil || r.Admitted != 0 || r.Refused != 5 || r.Verified {
		t.Errorf("%v: %s", err, &out)
	}
}

// loadTest sends 200 calls, and returns all that the command prints.
func loadTest(t *testing.T, url string, flags ...string) string {
	t.Helper()
	var out, progress bytes.Buffer
	args := []string{"load", "--target", url, "--connections=1", "--rate=20000", "--warmup=0s", "--duration=10ms", "--spread=hot"}
	if err := run(t.Context(), append(args, flags...), &out, &progress); err != nil {
		t.Fatalf("%v: %s", err, &out)
	}
	return out.String() + progress.String()
}

func TestLoadVerifiesOnlyLimitsThatItKnows(t *testing.T) {
	start := func(path string) (url string) {
		var config daemon.Config
		var err error
		if config.Policy, err = readPolicy(path); err != nil {
			t.Fatal(err)
		}
		n, err := daemon.Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Kill() })
		return "http://" + n.Self().HTTP
	}
	builtIn := start("built-in")
	unknown := loadTest(t, builtIn)
	for _, c := range []struct{ got, want string }{
		{unknown, `"verified": false`},
		{unknown, "bench/run load --target " + builtIn + " --rate 20000 --policy built-in\n"},
		{loadTest(t, builtIn, "--policy=built-in", "--route=POST /auth/forgot", "--json"), `"verified":true`},
		{loadTest(t, start("policy.yaml"), "--limit=100"), `"verified": true`},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("%q is not in %s", c.want, c.got)
		}
	}
}

func TestCallersWithoutAPolicyCannotBeCustomers(t *testing.T) {
	var last atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		last.Store(string(body))
		fmt.Fprint(w, `{"allowed":true}`)
	}))
	defer server.Close()
	for kind, caller := range map[string]string{
		"session": `"account":"weir-load-test-000000078442","ip":"2001:db8::1","credential":"session"`,
		"address": `"ip":"2001:db8:0007:8442::1"`,
	} {
		loadTest(t, server.URL, "--first=78442", "--callers", kind)
		want := `{"route":"GET /guilds/:guild_id/emojis","params":{"guild_id":"weir-load-test-1"},"caller":{` + caller + "}}"
		if got := last.Load(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestManualNamesExistingFlags(t *testing.T) {
	page, err := os.ReadFile("../docs/scaling.md")
	if err != nil {
		t.Fatal(err)
	}
	var help bytes.Buffer
	if err := run(t.Context(), []string{"load", "--help"}, &help, io.Discard); err != nil {
		t.Fatal(err)
	}
	section := regexp.MustCompile(`(?s)\n## Size your cluster\n.*?\n## `).FindString(string(page))
	if section == "" {
		t.Fatal("the page lacks the section")
	}
	flag := regexp.MustCompile(`--[a-z][a-z0-9-]*`)
	known := flag.FindAllString(help.String(), -1)
	for _, name := range flag.FindAllString(section, -1) {
		if !slices.Contains(known, name) {
			t.Errorf("there is no flag %s", name)
		}
	}
}
