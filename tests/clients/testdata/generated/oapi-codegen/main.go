// Asks a node with the client that oapi-codegen generates.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"generated/oapi-codegen/weir"
)

func main() {
	client, err := weir.NewClientWithResponses(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	export := request("POST /export")

	var one weir.DecideBody
	if err := one.FromDecideRequest(export); err != nil {
		log.Fatal(err)
	}
	decision, err := ask(client, one).AsDecision()
	if err != nil {
		log.Fatal(err)
	}
	show(decision)

	var list weir.DecideBody
	if err := list.FromDecideRequests(weir.DecideRequests{export, request("POST /exprot")}); err != nil {
		log.Fatal(err)
	}
	decisions, err := ask(client, list).AsDecisions()
	if err != nil {
		log.Fatal(err)
	}
	for _, item := range decisions {
		if failure, err := item.AsFailure(); err == nil && failure.Error.Status != 0 {
			fmt.Println("error", failure.Error.Status, *failure.Error.Field)
		} else if decision, err := item.AsDecision(); err == nil {
			show(decision)
		}
	}
}

func request(route string) weir.DecideRequest {
	account := "oapi-codegen"
	return weir.DecideRequest{Route: &route, Caller: &weir.Caller{Account: &account}}
}

func ask(client *weir.ClientWithResponses, body weir.DecideBody) *weir.DecideAnswer {
	response, err := client.DecideWithResponse(context.Background(), body)
	if err != nil {
		log.Fatal(err)
	}
	if response.JSON200 == nil {
		log.Fatalf("%s: %s", response.Status(), response.Body)
	}
	return response.JSON200
}

func show(d weir.Decision) {
	if d.Allowed {
		fmt.Println("allowed")
	} else {
		fmt.Println("refused", *d.Status, d.Headers["X-RateLimit-Scope"], d.Body.Code)
	}
}
