//go:build ignore

// This is the gateway of docs/llm.md in Go, for the policy ../paid-api/limits.yaml. Its model is a stand-in.
package main

import (
	"cmp"
	"fmt"
	"iter"
	"log"
	"net/http"
	"strconv"
	"strings"

	weir "weir/clients/go"
)

type apiKey struct{ org, id string }

var keys = map[string]apiKey{"sk-ann": {"acme", "key-1"}, "sk-bob": {"acme", "key-2"}} // use your database

// stranger counts by its address, and spends no customer's quota.
var stranger = apiKey{org: "(none)"}

func keyOf(r *http.Request) apiKey {
	secret := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	return cmp.Or(keys[secret], stranger)
}

func main() {
	client, err := weir.New(weir.Config{Nodes: []string{"http://127.0.0.1:8080"}, WhenAway: weir.Open})
	if err != nil {
		log.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/chat/completions", func(w http.ResponseWriter, r *http.Request) { chat(client, w, r) })

	// The middleware takes the route's buckets, renews the slot, and refunds the request after a 4xx or 5xx.
	api := client.Limit(mux, weir.Options{
		Prepare: func(r *http.Request, request *weir.Request) bool {
			key := keyOf(r)
			request.Params["org"] = key.org
			request.Caller.Account = key.id
			return true
		},
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:3000", api))
}

func chat(client *weir.Client, w http.ResponseWriter, r *http.Request) {
	key := keyOf(r)
	if key == stranger {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	maxTokens, err := strconv.Atoi(r.FormValue("max_tokens"))
	if err != nil || maxTokens < 1 {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	tokens := weir.Request{Buckets: []string{"tokens"}, Params: map[string]string{"org": key.org}}
	decision, reservation, err := client.Reserve(r.Context(), tokens, maxTokens)
	if err != nil {
		log.Print(err)
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	if !decision.Allowed {
		decision.Refuse(w)
		return
	}

	used := 0
	defer func() { // also if the model fails or the visitor leaves
		if err := reservation.Settle(r.Context(), used); err != nil {
			log.Print(err)
		}
	}()
	for token := range model(r.FormValue("tokens")) {
		used++
		fmt.Fprint(w, token)
		if http.NewResponseController(w).Flush() != nil {
			break
		}
	}
}

// model answers with as many tokens as you ask for.
func model(tokens string) iter.Seq[string] {
	return func(yield func(string) bool) {
		n, _ := strconv.Atoi(tokens)
		for n > 0 && yield("la ") {
			n--
		}
	}
}
