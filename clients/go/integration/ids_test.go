package integration_test

import (
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	weir "weir/clients/go"
)

func TestIDsHaveTheKeysOfAllClients(t *testing.T) {
	text, err := os.ReadFile("../../ids.json")
	if err != nil {
		t.Fatal(err)
	}
	var table struct {
		IDs []struct{ Kind, Value, Key string }
	}
	if err := json.Unmarshal(text, &table); err != nil {
		t.Fatal(err)
	}
	node, client := newPlanner(t, `"*": [account]`)
	for _, row := range table.IDs {
		id := []byte(row.Value)
		if row.Kind == "bytes" {
			if id, err = hex.DecodeString(row.Value); err != nil {
				t.Fatal(err)
			}
		}
		api := client.Limit(noContent, weir.Options{
			Caller: func(*http.Request) weir.Caller { return weir.Caller{Account: string(id)} },
			Prepare: func(_ *http.Request, request *weir.Request) bool {
				request.Params["org"] = string(id)
				return true
			},
		})
		same(t, row.Value, node.outcome(api, httptest.NewRequest("GET", "/", nil)), "204 [account]")
		var sent weir.Request
		if err := json.Unmarshal([]byte(node.latest), &sent); err != nil {
			t.Fatal(err)
		}
		same(t, "account", sent.Caller.Account, row.Key)
		same(t, "param", sent.Params["org"], row.Key)
	}
}
