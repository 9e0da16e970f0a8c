// Chat is a small chat API that is limited by weir's built-in policy. It keeps its data in memory.
//
//	scripts/demo chat
package main

import (
	"flag"
	"log"
	"net/http"
	"strings"
	"time"

	weir "weir/clients/go"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:3000", "the address of this API")
	nodes := flag.String("nodes", "http://127.0.0.1:8080", "the addresses of weir's nodes, with commas between them")
	flag.Parse()

	// This API has a login, so it fails closed.
	limits, err := weir.New(weir.Config{Nodes: strings.Split(*nodes, ","), WhenAway: weir.Closed})
	if err != nil {
		log.Fatal(err)
	}
	server := &http.Server{Addr: *listen, Handler: newAPI(limits), ReadTimeout: 10 * time.Second}
	log.Fatal(server.ListenAndServe())
}

type api struct {
	limits *weir.Client
	db     *database
}

// newAPI returns the routes behind the middleware, which applies the global limit and those of routes.
func newAPI(limits *weir.Client) http.Handler {
	a := &api{limits, newDatabase()}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /auth/login", a.logIn)
	mux.HandleFunc("GET /users/@me", a.withUser(a.showUser))
	mux.HandleFunc("PATCH /users/@me", a.withUser(a.rename))
	mux.HandleFunc("POST /channels/{channel_id}/messages", a.withUser(a.sendMessage))

	limited := limits.Limit(mux, weir.Options{
		Caller: func(r *http.Request) weir.Caller {
			u, _ := a.db.userOf(token(r)) // without a user, the address counts
			if u.Bot {
				return weir.Caller{Account: u.ID, Credential: weir.Bot}
			}
			return weir.Caller{Account: u.ID}
		},
		RevokeSession: func(r *http.Request, _ weir.Decision) { a.db.revoke(token(r)) },
	})
	return withPublishedSpelling(limited)
}

func token(r *http.Request) string { return r.Header.Get("Authorization") }
