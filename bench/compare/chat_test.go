package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/credentials"
	"weir/bench/compare/internal/process"
	"weir/node"
	"weir/node/daemon"
	"weir/policy/file"
)

func TestChatCountsMustEqualTheAnswers(t *testing.T) {
	for counts, want := range map[chatCounts]string{
		{9, 7}: "<nil>",
		{7, 7}: "the global buckets add up to 7, but 9 requests were answered",
		{9, 8}: "the route's buckets add up to 8, but 7 requests were admitted",
	} {
		if got := fmt.Sprint(counts.check(9, 7)); got != want {
			t.Errorf("%v: got %s, want %s", counts, got, want)
		}
	}
}

// Redis gets its limits from the benchmark, and weir from chat.yaml.
func TestChatRouteMeetsBothLimits(t *testing.T) {
	for _, kind := range []string{"weir", client.WeirSingle} {
		t.Run(kind, func(t *testing.T) {
			a := &apiClient{servers: startChatNode(t), accounts: map[uint64]uint64{10: 2}}
			callers, err := client.NewCallers(kind, a.servers.hosts[0], credentials.Set{})
			if err != nil {
				t.Fatal(err)
			}
			run := &client.Run{Route: chat.Name}
			admitted := int64(0)
			for account, requests := range map[uint64]int{10: 3, 11: 5010} {
				for range requests {
					allowed, err := callers(0)(t.Context(), run, account)
					if err != nil {
						t.Fatal(err)
					}
					if allowed {
						admitted++
					}
				}
			}
			counts, err := new(comparison).countChat(t.Context(), a)
			want := chatCounts{global: 3 + chatGlobal.Limit, route: 3 + chat.Model.Limit}
			if err != nil || counts != want || admitted != want.route {
				t.Errorf("admitted %d, counted %+v, want %+v: %v", admitted, counts, want, err)
			}
		})
	}
}

func startChatNode(t *testing.T) *target {
	text, err := os.ReadFile(filepath.Join("../..", chatPolicy))
	if err != nil {
		t.Fatal(err)
	}
	rules, _, err := file.Parse(chatPolicy, text)
	if err != nil {
		t.Fatal(err)
	}
	n, err := daemon.Open(t.Context(), daemon.Config{Config: node.Config{Policy: rules}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Kill() })
	return &target{hosts: []string{n.Self().HTTP}, addresses: make([]process.Addresses, 1)}
}
