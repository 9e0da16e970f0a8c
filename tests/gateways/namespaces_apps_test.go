package gateways

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

// An application is the URL of an API that asks weir about each request, and fails open. The header X-Account names the caller.
// All have the same paths:
//
//	/broken         answers 500
//	/export         returns the number of slots that the caller occupies in the bucket exports
//	/direct/verify  returns ok, SetupError or AwayError, without a limit
//	/direct/batch   asks about two searches in one call, without a limit, and says whether each was allowed and not degraded
//	any other       answers 200
type application string

// A connection says how an application reaches the nodes.
type connection struct {
	nodes  []string
	token  string
	caFile string // empty without TLS
}

// startsApplication is the type of a function that starts an application with one of the clients.
type startsApplication func(*testing.T, connection) application

// applications returns such a function for each client. It compiles the one for JavaScript.
func applications(t *testing.T) map[string]startsApplication {
	script := systemtest.BuildJavaScript(t, "../..") + "/namespaced.mjs"
	putFile(t, script, nodetest.ReadFile(t, "testdata/applications/namespaced.mjs"))
	return map[string]startsApplication{
		"Go":         startGoApplication,
		"JavaScript": programApplication("NODE_EXTRA_CA_CERTS", "node", script),
		"Python":     programApplication("SSL_CERT_FILE", findPython(t), "testdata/applications/namespaced.py"),
	}
}

// programApplication is for a program that finds its CA through a variable.
func programApplication(caVariable, program, script string) startsApplication {
	return func(t *testing.T, c connection) application {
		var env []string
		if c.caFile != "" {
			env = []string{caVariable + "=" + c.caFile}
		}
		address := nodetest.NewLoopback(t).At(1, 3000)
		nodetest.RunLine(t, env, append([]string{program, script, address, c.token}, c.nodes...)...)
		awaitServer(t, "http://"+address+"/direct/ready")
		return application("http://" + address)
	}
}

func (c connection) goClient(t *testing.T) *weir.Client {
	config := weir.Config{Nodes: c.nodes, Token: c.token, WhenAway: weir.Open, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)}
	if c.caFile != "" {
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM([]byte(nodetest.ReadFile(t, c.caFile)))
	}
	client, err := weir.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func callerOf(r *http.Request) weir.Caller { return weir.Caller{Account: r.Header.Get("X-Account")} }

func startGoApplication(t *testing.T, c connection) application {
	client := c.goClient(t)
	mux := http.NewServeMux()
	mux.Handle("/", client.Limit(limitedPaths(client), weir.Options{Caller: callerOf}))
	mux.HandleFunc("/direct/verify", func(w http.ResponseWriter, r *http.Request) {
		switch err := client.Verify(r.Context()); {
		case errors.Is(err, weir.ErrSetup):
			fmt.Fprint(w, "SetupError")
		case err != nil:
			fmt.Fprint(w, "AwayError")
		default:
			fmt.Fprint(w, "ok")
		}
	})
	mux.HandleFunc("/direct/batch", func(w http.ResponseWriter, r *http.Request) {
		search := weir.Request{Method: "GET", Path: "/search", Caller: callerOf(r)}
		all, err := client.DecideAll(r.Context(), []weir.Request{search, search})
		if err != nil {
			fmt.Fprint(w, err)
			return
		}
		fmt.Fprint(w, all[0].Allowed && !all[0].Degraded, all[1].Allowed && !all[1].Degraded)
	})
	return application(serveHandler(t, mux))
}

func limitedPaths(client *weir.Client) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/broken":
			w.WriteHeader(http.StatusInternalServerError)
		case "/export":
			peek, err := client.Decide(r.Context(), weir.Request{Buckets: []string{"exports"}, Caller: callerOf(r), Action: weir.Peek})
			if err != nil {
				fmt.Fprint(w, err)
				return
			}
			fmt.Fprint(w, peek.Buckets[0].Limit-peek.Buckets[0].Remaining)
		}
	}
}

// launchProxy starts weir proxy before an API without middleware, which lacks the paths below /direct.
func launchProxy(t *testing.T, c connection) (application, *nodetest.Process) {
	address := nodetest.NewLoopback(t).At(1, 8000)
	args := []string{
		"proxy", "--nodes", strings.Join(c.nodes, ","), "--token-file", tempFile(t, "token", c.token), "--when-away", "open",
		"--listen", address, "--to", serveHandler(t, limitedPaths(c.goClient(t))), "--trusted-hops", "1", "--header", "account=X-Account",
	}
	if c.caFile != "" {
		args = append(args, "--ca", c.caFile)
	}
	return application("http://" + address), nodetest.Run(t, nil, args...)
}

func startProxyApplication(t *testing.T, c connection) application {
	app, process := launchProxy(t, c)
	process.AwaitReady()
	return app
}

// get returns the status and the body of an account's request.
func (a application) get(t *testing.T, account, path string) (int, string) {
	t.Helper()
	return getAs(t, string(a)+path, "", account)
}

// getAs is application.get for any URL. An empty host is that of the URL.
func getAs(t *testing.T, url, host, account string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = host
	req.Header.Set("X-Account", account)
	req.Header.Set("X-Forwarded-For", "192.0.2.1")
	client := http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	return nodetest.ReadAnswer(client.Do(req))
}

func (a application) body(t *testing.T, account, path string) string {
	t.Helper()
	_, body := a.get(t, account, path)
	return body
}

// statuses returns the statuses of so many requests for a path.
func (a application) statuses(t *testing.T, account, path string, times int) string {
	t.Helper()
	var all []int
	for range times {
		status, _ := a.get(t, account, path)
		all = append(all, status)
	}
	return strings.Trim(fmt.Sprint(all), "[]")
}
