// Asks a node with the client that ogen generates.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"generated/ogen/weir"
)

// noToken is for nodes without --tokens-file.
type noToken struct{}

func (noToken) Token(context.Context, weir.OperationName) (weir.Token, error) {
	return weir.Token{}, nil
}

func main() {
	client, err := weir.NewClient(os.Args[1], noToken{})
	if err != nil {
		log.Fatal(err)
	}
	export := request("POST /export")
	show(ask(client, weir.NewDecideRequestDecideBody(export)).Decision)

	list := weir.DecideRequests{export, request("POST /exprot")}
	for _, item := range ask(client, weir.NewDecideRequestsDecideBody(list)).Decisions {
		if item.IsFailure() {
			fmt.Println("error", item.Failure.Error.Status, item.Failure.Error.Field.Value)
		} else {
			show(item.Decision)
		}
	}
}

func request(route string) weir.DecideRequest {
	return weir.DecideRequest{
		Route:  weir.NewOptString(route),
		Caller: weir.NewOptCaller(weir.Caller{Account: weir.NewOptString("ogen")}),
	}
}

func ask(client *weir.Client, body weir.DecideBody) *weir.DecideAnswer {
	response, err := client.Decide(context.Background(), body, weir.DecideParams{})
	if err != nil {
		log.Fatal(err)
	}
	answer, ok := response.(*weir.DecideAnswer)
	if !ok {
		log.Fatalf("%T: %+v", response, response)
	}
	return answer
}

func show(d weir.Decision) {
	if d.Allowed {
		fmt.Println("allowed")
	} else {
		fmt.Println("refused", d.Status.Value, d.Headers["X-RateLimit-Scope"], d.Body.Value.Code)
	}
}
