package cli

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

func TestCommandsReportUnusableAnswersInOneLine(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	gone := refusingAddress(t)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/page/v1/cluster", "/page/v1/decide":
			fmt.Fprint(w, "<p>Welcome</p>")
		case "/else/v1/cluster", "/else/v1/decide":
			fmt.Fprint(w, `{"allowed":null,"members":[]}`)
		case "/other/v1/cluster", "/other/v1/decide":
			w.WriteHeader(http.StatusNotFound)
		case "/red/v1/cluster", "/red/v1/decide":
			w.Header().Set("Location", "/page")
			w.WriteHeader(http.StatusFound)
		case "/rude/v1/cluster", "/rude/v1/decide":
			w.WriteHeader(http.StatusTeapot)
			fmt.Fprint(w, "\x1b]0;title\x07 \u202egnp\u009b\nmore")
		}
	}))
	defer web.Close()
	for _, command := range []struct {
		args []string
		flag string
		not  string
	}{
		{[]string{"status"}, "--admin", "the admin listener of a node"},
		{[]string{"decide", "--action", "peek", "--route", "GET /users/@me", "--ip", "192.0.2.1"}, "--http", "the API listener of a node"},
	} {
		for _, tt := range []struct{ address, says string }{
			{"http://" + silent.Addr().String(), "http://" + silent.Addr().String() + ": no answer within 300ms"},
			{gone, "http://" + gone + ": connection refused, so no node listens there"},
			{"https" + strings.TrimPrefix(web.URL, "http"), "https" + strings.TrimPrefix(web.URL, "http") + ": the node does not use TLS; ask " + web.URL},
			{web.URL + "/page", web.URL + "/page: this is not " + command.not},
			{web.URL + "/else", web.URL + "/else: this is not " + command.not},
			{web.URL + "/other", web.URL + "/other: HTTP 404: this is the other port of the node, an earlier version, or weir proxy --nodes"},
			{web.URL + "/red", web.URL + "/red: HTTP 302"},
			{web.URL + "/rude/", web.URL + `/rude/: HTTP 418: \u001b]0;title\u0007 \u202egnp\u009b`},
			{"localhost", `"localhost" is neither a URL nor host:port`},
			{"ftp://localhost", `"ftp://localhost" is not a URL that begins with http:// or https://`},
		} {
			timeout := "1m"
			if strings.Contains(tt.says, "within") {
				timeout = "300ms"
			}
			expect(t, exitUsage, "", "weir: "+tt.says+"\n", append(command.args, "--timeout", timeout, command.flag, tt.address)...)
		}
	}
}

func TestCommandsUseTokensAndAuthorities(t *testing.T) {
	p := nodetest.NewCredentials(t)
	node, _ := open(t, func(*daemon.Config) {}, append([]string{
		"--http", "0.0.0.0:0", "--admin", "0.0.0.0:0", "--gossip", "127.0.0.1:0", "--rpc", "127.0.0.1:0", "--advertise", "127.0.0.1",
	}, p.Flags(true)...)...)
	for name, text := range map[string]string{"alone": "# of an operator\n\n" + nodetest.AdminToken + "\n", "decide": nodetest.DecideToken, "metrics": "metrics " + nodetest.MetricsToken} {
		if err := os.WriteFile(p.Path(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.Write("stranger", nodetest.NewAuthority(t).PEM())
	api, admin := "https://"+node.Self().HTTP, "https://"+node.Self().Admin
	status := []string{"status", "--admin", admin}
	decide := []string{"decide", "--route", "GET /users/@me", "--ip", "192.0.2.1", "--http", api}
	const wantsToken = "HTTP 401: missing token: send the header \"Authorization: Bearer TOKEN\"; --token-file reads the token from a file\n"
	for _, tt := range []struct {
		name   string
		args   []string
		ca     string
		token  string
		status int
		says   string // part of the error
	}{
		{"status by the node's tokens", status, "ca", "tokens", exitOK, ""},
		{"status by a token alone", status, "ca", "alone", exitOK, ""},
		{"decide by the node's tokens", decide, "ca", "tokens", exitOK, ""},
		{"decide by its token", decide, "ca", "decide", exitOK, ""},
		{"status without token", status, "ca", "", exitUsage, admin + ": " + wantsToken},
		{"decide without token", decide, "ca", "", exitUsage, api + ": " + wantsToken},
		{"status by another token", status, "ca", "decide", exitUsage, admin + ": HTTP 403: this needs a token with the role admin\n"},
		{"status by a file without one", status, "ca", "metrics", exitUsage, "--token-file: " + p.Path("metrics") + " has no token with the role admin\n"},
		{"decide by a file without one", decide, "ca", "metrics", exitUsage, "--token-file: " + p.Path("metrics") + " has no token with the role decide or admin\n"},
		{"no token file", status, "ca", "nowhere", exitUsage, "--token-file: open " + p.Path("nowhere") + ": no such file or directory\n"},
		{"another authority", status, "stranger", "alone", exitUsage, "certificate signed by unknown authority"},
		{"no authority", decide, "", "decide", exitUsage, "certificate signed by unknown authority"},
		{"no such authority", decide, "nowhere", "decide", exitUsage, "--ca: open " + p.Path("nowhere") + ": no such file or directory\n"},
		{"nothing of an authority", decide, "tokens", "decide", exitUsage, "--ca: " + p.Path("tokens") + " contains no certificate\n"},
		{"without TLS", []string{"status", "--admin", "http://" + node.Self().Admin}, "", "alone", exitUsage, "no answer; if the node uses TLS, ask " + admin + "\n"},
	} {
		args := tt.args
		if tt.ca != "" {
			args = append(args[:len(args):len(args)], "--ca", p.Path(tt.ca))
		}
		if tt.token != "" {
			args = append(args[:len(args):len(args)], "--token-file", p.Path(tt.token))
		}
		exit, _, says := command(args...)
		if exit != tt.status || !strings.Contains(says, tt.says) || strings.Count(says, "\n") != exit/exitUsage {
			t.Errorf("%s: exits with %d, want %d; says %q, want %q", tt.name, exit, tt.status, says, tt.says)
		}
		if strings.Contains(says, nodetest.AdminToken) || strings.Contains(says, nodetest.DecideToken) {
			t.Errorf("%s: the error contains the token: %s", tt.name, says)
		}
	}

	// The commands also read the environment variables of the node itself. Its certificate is not for localhost.
	port := func(address string) string { return address[strings.LastIndex(address, ":"):] }
	t.Setenv("WEIR_ADMIN", "0.0.0.0"+port(admin))
	t.Setenv("WEIR_HTTP", "localhost"+port(api))
	t.Setenv("WEIR_TLS_CERT", p.Path("cert"))
	t.Setenv("WEIR_TLS_CA", p.Path("ca"))
	t.Setenv("WEIR_TOKENS_FILE", p.Path("tokens"))
	for _, args := range [][]string{{"status"}, {"decide", "--route", "GET /users/@me", "--ip", "192.0.2.1"}} {
		if exit, _, says := command(args...); exit != exitOK {
			t.Errorf("%v: exits with %d: %s", args, exit, says)
		}
	}
	// A certificate of another node is verified as usual.
	other := nodetest.NewCredentials(t)
	t.Setenv("WEIR_TLS_CERT", other.Path("cert"))
	for address, want := range map[string]int{"127.0.0.1": exitOK, "localhost": exitUsage} {
		if exit, _, says := command("status", "--admin", address+port(admin)); exit != want {
			t.Errorf("%s: exits with %d, want %d: %s", address, exit, want, says)
		}
	}
}

func TestCommandsRefuseAnswersOfOtherPrograms(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }))
	defer web.Close()
	for _, args := range [][]string{
		{"status"}, {"why", "--account", "1"}, {"top"}, {"block", "--account", "1", "--for", "1h"}, {"unblock", "--account", "1"}, {"reload"}, {"forget", "weir-2"},
		{"dismiss"}, {"purge", "--up-to", "1"}, {"usage"}, {"override", "list"}, {"override", "remove", "--account", "1"},
	} {
		expect(t, exitUsage, "", "weir: "+web.URL+": this is not the admin listener of a node\n", append(args, "--admin", web.URL)...)
	}
}
