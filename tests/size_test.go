package tests

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"weir/internal/records"
	"weir/internal/records/bounds"
	"weir/internal/records/names"
	"weir/internal/testkit/nodetest"
	"weir/limiter"
)

// faultWith returns the fault of a cluster whose customers each have an override and a monthly quota, in the first
// hours of a month: a customer then has three names. Its key, plan and zone have the 50 bytes that the manual allows.
func faultWith(customers int) string {
	const recordOverhead = 48
	name := (&names.Fields{Key: names.Key("").With("org", strings.Repeat("x", 50-len("org")))}).Encode()
	nameBytes := len(name.RecordKey()) + len(name) + recordOverhead
	return bounds.Fault([]bounds.Use{
		{Bound: bounds.Overrides, Held: customers, Most: records.MaxRecords},
		{Bound: bounds.Customers, Held: customers, Most: limiter.MaxNames},
		{Bound: bounds.Names, Held: 3 * customers, Most: 3 * records.MaxRecords},
		{Bound: bounds.NameBytes, Held: 3 * customers * nameBytes, Most: records.MaxBytes},
	})
}

func TestAdvertisedNumberOfCustomersCausesNoFault(t *testing.T) {
	for _, c := range []struct{ file, pattern string }{
		{"scaling.md", `Plan for at most (\S+) customers`},
		{"kubernetes.md", `size: {customers: (\d+)`},
		{"deploy/helm/values.yaml", `customers: .* at most (\S+)`},
		{"deploy/helm/values.schema.json", `"customers": .* at most (\S+)\.`},
		{"deploy/helm/templates/NOTES.txt", `size.customers\) (\d+)`},
		{"deploy/helm/templates/NOTES.txt", `at most (\S+) customers`},
	} {
		match := regexp.MustCompile(c.pattern).FindStringSubmatch(nodetest.ReadFile(t, docs+c.file))
		if match == nil {
			t.Errorf("%s has no match for %s", c.file, c.pattern)
			continue
		}
		customers, err := strconv.Atoi(strings.ReplaceAll(match[1], ",", ""))
		if err != nil {
			t.Errorf("%s: %v", c.file, err)
		}
		if fault := faultWith(customers); fault != "" {
			t.Errorf("%s advertises %d customers, but then a node %s", c.file, customers, fault)
		}
	}
}
