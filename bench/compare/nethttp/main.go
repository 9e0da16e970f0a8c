// Nethttp is the application in Go of the part applications. Its arguments are those of ../client/application.js.
// With the further argument grpc, it serves gRPC.
package main

import (
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"

	weir "weir/clients/go"
)

func main() {
	if len(os.Args) > 2 {
		log.Fatal(serveGRPC("127.0.0.1:" + os.Args[1]))
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /items", func(http.ResponseWriter, *http.Request) {})
	var api http.Handler = mux
	switch servers := os.Getenv("SERVERS"); os.Getenv("LIMITER") {
	case "weir":
		api = withWeir(mux, servers)
	case "redis":
		api = withRedis(mux, servers)
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Args[1], api))
}

func newWeir(nodes string) *weir.Client {
	limits, err := weir.New(weir.Config{Nodes: strings.Split(nodes, ","), WhenAway: weir.Closed})
	if err != nil {
		log.Fatal(err)
	}
	return limits
}

func withWeir(next http.Handler, nodes string) http.Handler {
	return newWeir(nodes).Limit(next, weir.Options{Caller: func(r *http.Request) weir.Caller { return weir.Caller{Account: r.Header.Get("X-User")} }})
}

func newRedis(url string) (*redis_rate.Limiter, redis_rate.Limit) {
	options, err := redis.ParseURL(url)
	if err != nil {
		log.Fatal(err)
	}
	n, err := strconv.Atoi(os.Getenv("LIMIT"))
	if err != nil {
		log.Fatal(err)
	}
	return redis_rate.NewLimiter(redis.NewClient(options)), redis_rate.Limit{Rate: n, Burst: n, Period: 365 * 24 * time.Hour}
}

func withRedis(next http.Handler, url string) http.Handler {
	limiter, limit := newRedis(url)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		result, err := limiter.Allow(r.Context(), r.Header.Get("X-User"), limit)
		switch {
		case err != nil:
			w.WriteHeader(http.StatusServiceUnavailable)
		case result.Allowed == 0:
			w.WriteHeader(http.StatusTooManyRequests)
		default:
			next.ServeHTTP(w, r)
		}
	})
}
