// Package admin implements the endpoints for operators, which the admin listener serves.
package admin

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"log/slog"
	"net/http"
	"net/http/pprof"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cluster"
	"weir/httpfront/activity"
	"weir/httpfront/internal/server"
	"weir/internal/admission"
	"weir/internal/tokens"
	"weir/internal/webhook"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/limiter/engine"
	"weir/policy"
	"weir/policy/file"
	"weir/ring"
)

// The admin port refuses requests that a foreign web page could cause. An Origin must be the same host and port, and a
// POST must be application/json. Images, scripts and links send no Origin, so Sec-Fetch-Site must be same-origin or
// none if it is present. A wiki can therefore link to the status page, but not to /metrics or /v1/cluster. Browsers
// send Sec-Fetch-Site only under TLS and to loopback. Elsewhere, with --insecure and without tokens, a foreign page can
// still cause a GET, but cannot read the answer.

// Config configures an Admin.
type Config struct {
	Cluster      *cluster.Cluster // Cluster must not be open yet, because New registers handlers for queries.
	Limiter      *limiter.Limiter
	Engine       *engine.Engine     // Engine is the engine of Limiter.
	Customers    *customers.Service // Customers is the customer service of Limiter.
	Label        string             // Label is the name of the cluster.
	Self         func() ring.Member
	Now          func() time.Time // Now is the wall clock.
	Log          *slog.Logger
	Ready        func() bool // Ready reports whether the node can decide.
	ReloadPolicy func() ([]file.Problem, error)
	// Answers visits the counts of HTTP answers, as [server.Server.VisitAnswers] does.
	Answers func(visit func(endpoint string, status int, count uint64))

	ValidatePolicy    func(*policy.Policy) error // ValidatePolicy returns why this node would refuse a valid policy. It may be nil.
	CertificateExpiry func() time.Time           // CertificateExpiry returns zero without TLS.
	WebhookStats      func() webhook.Stats       // WebhookStats may be nil.
	Tokens            *tokens.Set                // Tokens may be nil.
	Queue             *admission.Queue           // Queue supplies statistics for Metrics and Activity. It may be nil.
}

// Admin serves the endpoints for operators.
type Admin struct {
	Config
	Activity *activity.Tracker    // Activity is the history of decisions. The limiter and the front add to it.
	Metrics  *prometheus.Registry // Metrics has what GET /metrics shows.

	usage      usageLists
	previewing chan struct{} // previewing is a semaphore that lets one preview of a policy run at a time.

	firstPolicy atomic.Pointer[policyAge] // firstPolicy has the age of the policy with which the node has started.
}

// New returns an Admin for a cluster that is not open yet.
func New(config Config) *Admin {
	a := &Admin{Config: config}
	a.usage.reading = make(chan struct{}, 2)
	a.previewing = make(chan struct{}, 1)
	a.Metrics = a.newRegistry()
	a.Activity = activity.New(activity.Config{
		Name: a.Cluster.Self(), Now: a.Now, Refused: a.refusals, Shadow: a.shadowRefusals,
		Dropped: a.droppedTakes, Account: a.Customers.RefusedAccount, Rejected: a.rejections, Decided: a.decisions,
	})
	a.startPolicyAge()
	a.Limiter.SetObserver(a.Activity)
	activityQuery.Handle(a.Cluster, a.answerActivity)
	refusalsQuery.Handle(a.Cluster, a.answerRefusals)
	searchQuery.Handle(a.Cluster, a.answerSearch)
	refusedCustomersQuery.Handle(a.Cluster, a.answerRefusedCustomers)
	return a
}

// Endpoints returns the table of the admin listener's endpoints.
func (a *Admin) Endpoints() []server.Endpoint {
	get := func(path string, role server.Role, handle func(*server.Request) server.Answer) server.Endpoint {
		return server.Endpoint{Method: http.MethodGet, Path: path, Listener: server.OnAdmin, Role: role, Handle: handle}
	}
	post := func(path string, handle func(*server.Request) server.Answer) server.Endpoint {
		return server.Endpoint{Method: http.MethodPost, Path: path, Listener: server.OnAdmin, Role: server.RoleAdmin, Handle: handle}
	}
	raw := func(path string, role server.Role, handler http.HandlerFunc) server.Endpoint {
		return server.Endpoint{Method: http.MethodGet, Path: path, Listener: server.OnAdmin, Role: role, Raw: handler}
	}
	overrides := func(method string, handle func(*server.Request) server.Answer) server.Endpoint {
		return server.Endpoint{Method: method, Path: "/v1/overrides", Listener: server.OnAdmin, Role: server.RoleOverrides, Support: true, Handle: handle}
	}
	support := func(e server.Endpoint) server.Endpoint {
		e.Support = true
		return e
	}
	namespaced := func(path string, handle func(*server.Request) server.Answer) server.Endpoint {
		e := post(path, server.WhenReady(a.Ready, a.inNamespace(handle)))
		e.Namespaced = true
		return e
	}
	endpoints := []server.Endpoint{
		get("/", server.RoleNone, page("index.html", "text/html")),
		get("/page.css", server.RoleNone, page("page.css", "text/css")),
		get("/page.js", server.RoleNone, page("page.js", "text/javascript")),
		get("/limits.js", server.RoleNone, page("limits.js", "text/javascript")),
		get("/shared.js", server.RoleNone, page("shared.js", "text/javascript")),
		support(get("/v1/session", server.RoleAdmin, a.describeSession)),
		get("/v1/cluster", server.RoleAdmin, a.describeCluster),
		get("/v1/activity", server.RoleAdmin, a.showActivity),
		get("/v1/top", server.RoleAdmin, a.showTop),
		get("/v1/blocks", server.RoleAdmin, a.listBlocks),
		support(post("/v1/block", server.WhenReady(a.Ready, a.block))),
		support(post("/v1/unblock", server.WhenReady(a.Ready, a.unblock))),
		overrides(http.MethodGet, a.readyGet(a.listOverrides)),
		overrides(http.MethodPost, server.WhenReady(a.Ready, a.setOverrides)),
		overrides(http.MethodDelete, a.removeOverride),
		support(get("/v1/history", server.RoleOverrides, a.readyGet(a.listHistory))),
		support(get("/v1/usage", server.RoleOverrides, a.readyGet(a.listUsage))),
		support(get("/v1/customers", server.RoleAdmin, a.readyGet(a.findCustomers))),
		support(post("/v1/customers", server.WhenReady(a.Ready, a.findCustomersByBody))),
		support(post("/v1/key-hash", hashKey)),
		support(post("/v1/why", server.WhenReady(a.Ready, a.why))),
		support(post("/v1/correct", server.WhenReady(a.Ready, a.correct))),
		support(namespaced("/v1/counts", a.readCounts)),
		namespaced("/v1/inspect", a.inspect),
		raw("/v1/policy", server.RoleAdmin, a.showPolicy),
		post("/v1/policy/reload", a.reloadPolicy),
		post("/v1/policy/preview", server.WhenReady(a.Ready, a.previewPolicy)),
		post("/v1/forget", a.forget),
		post("/v1/dismiss", a.dismiss),
		post("/v1/purge", a.purge),
		raw("/v1/backup", server.RoleAdmin, a.writeBackup),
		{Method: http.MethodPost, Path: "/v1/restore", Listener: server.OnAdmin, Role: server.RoleAdmin, Raw: http.HandlerFunc(a.restoreBackup)},
		support(get("/v1/routes", server.RoleAdmin, a.listRoutes)),
		get("/rlconfig", server.RoleAdmin, a.listDomains),
		raw("/metrics", server.RoleMetrics, a.metricsHandler().ServeHTTP),
		raw("/debug/pprof/cmdline", server.RoleAdmin, serveCmdline),
		raw("/debug/pprof/profile", server.RoleAdmin, pprof.Profile),
		raw("/debug/pprof/symbol", server.RoleAdmin, pprof.Symbol),
		raw("/debug/pprof/trace", server.RoleAdmin, pprof.Trace),
	}
	for _, name := range []string{"bars", "changes", "csv", "customer", "form", "history", "overrides", "quotas", "refund", "refusals", "search", "subjects", "top", "values"} {
		endpoints = append(endpoints, get("/"+name+".js", server.RoleNone, page(name+".js", "text/javascript")))
	}
	for _, profile := range []string{"", "allocs", "block", "goroutine", "heap", "mutex", "threadcreate"} {
		endpoints = append(endpoints, raw("/debug/pprof/"+profile, server.RoleAdmin, pprof.Index))
	}
	return endpoints
}

// readyGet is [server.WhenReady] for requests without a body. Reads must wait, too, because a node that is not ready may lack
// records.
func (a *Admin) readyGet(handle func(*server.Request) server.Answer) func(*server.Request) server.Answer {
	return func(r *server.Request) server.Answer {
		if !a.Ready() {
			return server.NotReady().Answer()
		}
		return handle(r)
	}
}

// inNamespace lets a handler run only if the node serves the namespace of the call.
func (a *Admin) inNamespace(handle func(*server.Request) server.Answer) func(*server.Request) server.Answer {
	return func(r *server.Request) server.Answer {
		if p := r.ValidateNamespace(); p != nil {
			return p.Answer()
		}
		if _, err := a.Engine.Namespace(r.Namespace); err != nil {
			return server.BadRequest(err).Answer()
		}
		return handle(r)
	}
}

// anyBytes makes the encoder replace invalid UTF-8 instead of failing. Values from a proxy's headers can have any bytes.
var anyBytes = jsontext.AllowInvalidUTF8(true)

// answer returns v as JSON.
func answer(v any, options ...json.Options) server.Answer {
	body, err := json.Marshal(v, append(options, anyBytes)...)
	if err != nil {
		return (&server.Problem{Status: http.StatusInternalServerError, Detail: "the answer could not be written"}).Answer()
	}
	return server.JSON(append(body, '\n'))
}

// withoutNewline removes the final newline from an answer, because some endpoints have never sent one.
func withoutNewline(a server.Answer) server.Answer {
	a.Body = bytes.TrimSuffix(a.Body, []byte("\n"))
	return a
}

func badRequest(field, detail string) *server.Problem {
	return &server.Problem{Status: http.StatusBadRequest, Field: field, Detail: detail}
}
