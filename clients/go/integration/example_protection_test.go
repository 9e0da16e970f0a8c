package integration_test

import (
	"cmp"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	weir "weir/clients/go"
)

func statusOf(api http.Handler, method, target string) int {
	w := httptest.NewRecorder()
	api.ServeHTTP(w, httptest.NewRequest(method, target, nil))
	return w.Code
}

// Count in the quota of the organisation that the login names.
func ExampleOptions_customers() {
	node, stop := startNode(`
version: 1
buckets: {monthly: {limit: 1, window: 30d, key: [params.org]}}
routes: {"GET /orgs/:org/search": [monthly]}`)
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Open, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()
	orgOf := func(r *http.Request) string { return map[string]string{"ann": "acme"}[r.FormValue("user")] }
	mux := http.NewServeMux()
	mux.HandleFunc("GET /orgs/{org}/search", func(w http.ResponseWriter, r *http.Request) {
		if orgOf(r) != r.PathValue("org") {
			w.WriteHeader(http.StatusForbidden)
		}
	})

	api := limits.Limit(mux, weir.Options{
		Prepare: func(r *http.Request, request *weir.Request) bool {
			request.Params["org"] = cmp.Or(orgOf(r), "(none)") // orgOf reads the login
			return true
		},
	})

	for _, user := range []string{"eve", "ann", "ann"} {
		fmt.Println(user, statusOf(api, "GET", "/orgs/acme/search?user="+user))
	}
	// Output:
	// eve 403
	// ann 200
	// ann 429
}

// Keep limiting while no node answers.
func ExampleFallback() {
	unready := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer unready.Close()
	nodes, registry, options := []string{unready.URL}, prometheus.NewRegistry(), weir.Options{}
	health := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	logIn, mux := health, health

	unanswered := promauto.With(registry).NewCounter(prometheus.CounterOpts{Name: "weir_client_unanswered_total"})
	onAway := func(error) { unanswered.Inc() }
	limits, err := weir.New(weir.Config{Nodes: nodes, OnAway: onAway, WhenAway: weir.Open, Fallback: weir.Fallback{Limit: 100, Window: time.Minute}})
	if err != nil {
		log.Fatal(err)
	}
	strict, err := weir.New(weir.Config{Nodes: nodes, OnAway: onAway, WhenAway: weir.Closed})
	if err != nil {
		log.Fatal(err)
	}
	api := http.NewServeMux()
	api.Handle("GET /health", health)                       // outside the middleware, or the fallback would limit it
	api.Handle("POST /login", strict.Limit(logIn, options)) // fails closed
	api.Handle("/", limits.Limit(mux, options))

	defer limits.Close()
	defer strict.Close()
	fmt.Println(statusOf(api, "GET", "/health"), statusOf(api, "POST", "/login"), statusOf(api, "GET", "/search"))
	metrics, err := registry.Gather()
	fmt.Println(metrics[0].Metric[0].Counter.GetValue(), err)
	// Output:
	// 200 503 200
	// 2 <nil>
}
