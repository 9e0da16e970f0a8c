package nodes

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"weir/internal/records"
	"weir/internal/records/bounds"
	"weir/internal/records/names"
	"weir/limiter/engine"
	"weir/tests/kit/nodetest"
)

// faultWith returns the fault of a cluster whose customers each have an override and a monthly quota, in the first
// hours of a month: a customer then has three names. Its key, plan and zone have the 50 bytes that the manual allows.
func faultWith(customers, mib int) string {
	const recordOverhead = 48
	name := (&names.Fields{Key: names.Key("").With("org", strings.Repeat("x", 50-len("org")))}).Encode()
	nameBytes := len(name.RecordKey()) + len(name) + recordOverhead
	return bounds.Fault([]bounds.Use{
		{Bound: bounds.Overrides, Held: customers, Most: records.MaxRecords},
		{Bound: bounds.Customers, Held: customers, Most: engine.MaxNames},
		{Bound: bounds.Names, Held: 3 * customers, Most: 3 * records.MaxRecords},
		{Bound: bounds.NameBytes, Held: 3 * customers * nameBytes, Most: engine.NameShare(int64(mib) << 20)},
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
		if fault := faultWith(customers, 1024); fault != "" {
			t.Errorf("%s advertises %d customers, but then a node %s", c.file, customers, fault)
		}
	}
}

func TestCustomersOfEachSizeOfMemoryCauseNoFault(t *testing.T) {
	customers := regexp.MustCompile(`\| reported customers \| (\S+) \| (\S+) \| (\S+) \|`)
	row := customers.FindStringSubmatch(nodetest.ReadFile(t, docs+"scaling.md"))
	if row == nil {
		t.Fatal("scaling.md has no row of reported customers")
	}
	for i, mib := range []int{256, 512, 1024} {
		customers, err := strconv.Atoi(strings.ReplaceAll(row[1+i], ",", ""))
		same(t, "the error", err, nil)
		same(t, "the fault of "+row[1+i], faultWith(customers, mib), "")
	}
}

func TestShareOfNamesIsThatOfTheManual(t *testing.T) {
	for mib, want := range map[int64]int{0: 512, 128: 32, 256: 76, 512: 230, 1024: 512, 2144: 512} {
		same(t, "MiB of names", engine.NameShare(mib<<20)>>20, want)
	}
}
