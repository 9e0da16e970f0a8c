package node

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/limiter"
	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/effort"
)

// The file of records outlasts a change of the secret, so it then has the names of both hash keys.
func TestUsageListsOnlyTheNamesOfThePresentHashKey(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules, _, err := file.Parse("limits.yaml", []byte(`version: 1
buckets:
  org:        {limit: 9, period: 366d, report: true, key: [params.org]}
  seat:       {limit: 9, period: 366d, report: true, key: [params.org, caller]}
  caller:     {limit: 9, period: 366d, report: true}
  app:        {limit: 9, period: 366d, report: true, key: [application, account, params.account, route]}
  everybody:  {limit: 9, period: 366d, report: true, key: []}
  "shop::id": {limit: 9, period: 366d, report: true, key: [params.org]}
routes:
  GET /:id: [org, seat, caller, app, everybody, "shop::id"]
`))
	if err != nil {
		t.Fatal(err)
	}
	var request policy.Request
	err = json.Unmarshal([]byte(`{"method": "GET", "path": "/7", "params": {"org": "acme", "account": "x"},
		"caller": {"account": "ann", "credential": "bearer", "application": "cli"}}`), &request)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	config := Config{Policy: rules}
	records := "" // each hash key has a snapshot of its own, and this file moves between them
	config.Credentials.Secret = filepath.Join(dir, "secret")

	// run starts the node, sends requests, and returns the usage of all customers and of acme.
	run := func(hashKey string, requests int) string {
		secret := "hash-key: " + strings.Repeat(hashKey, 32) + "\nkey: " + strings.Repeat("c", 64) + "\n"
		if err := os.WriteFile(config.Credentials.Secret, []byte(secret), 0o600); err != nil {
			t.Fatal(err)
		}
		config.Snapshot = filepath.Join(dir, hashKey)
		if err := os.Rename(records, config.Snapshot+".records"); err != nil && records != "" {
			t.Fatal(err)
		}
		records = config.Snapshot + ".records"
		n, err := openAlone(t, config)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close(t.Context())
		for range requests {
			if _, err := n.Limiter().Decide(t.Context(), &request); err != nil {
				t.Fatal(err)
			}
		}
		acme := limiter.UsageQuery{Subjects: []limiter.Subject{{Param: "org", Value: "acme"}}}
		return fmt.Sprint(usageOf(t, n, limiter.UsageQuery{}), usageOf(t, n, acme))
	}
	const want = "[app=N caller=N everybody=N org=N seat=N shop::id=N] [org=N seat=N shop::id=N]"
	same(t, "the first secret", run("a", 3), strings.ReplaceAll(want, "N", "3"))
	same(t, "another secret", run("b", 1), strings.ReplaceAll(want, "N", "1"))
	same(t, "the first secret again", run("a", 0), strings.ReplaceAll(want, "N", "3"))
}

// usageOf returns the sorted rows of a list, such as monthly=5.
func usageOf(t *testing.T, n *Node, q limiter.UsageQuery) (rows []string) {
	t.Helper()
	list, err := n.Limiter().Usage(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	for i := range list.Len() {
		row, _ := list.At(i)
		rows = append(rows, fmt.Sprintf("%s=%d", row.Bucket, row.Used))
	}
	slices.Sort(rows)
	return rows
}
