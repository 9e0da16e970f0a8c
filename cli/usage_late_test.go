package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestUsageIsIncompleteAfterReportWasAdded(t *testing.T) {
	t.Parallel()
	const cause = `customers of "monthly" without a request since report was added are not listed; see weir dismiss`
	begin := func() withCustomers {
		c := startThree(t, strings.Replace(oneQuota, ", report: true", "", 1))
		c.spend("acme", 40_000, "")
		c.on("01-20")
		c.edit(oneQuota)
		c.spend("globex", 1, "")
		return c
	}
	expectList := func(c withCustomers, line string, isComplete bool) {
		t.Helper()
		output := c.run(line)
		want := "1 true"
		if isComplete {
			want = "0 false"
		}
		same(t, line+": "+output, fmt.Sprint(output[:2], strings.Contains(output, cause)), want)
	}
	c := begin()
	expectList(c, "usage", false)
	expectList(c, "usage --param org=acme", true)
	c.on("02-21")
	expectList(c, "usage", true)
	expectList(c, "usage --previous", false)
	c.on("03-24")
	expectList(c, "usage --previous", true)

	c = begin()
	c.run("dismiss")
	expectList(c, "usage", true)
	expectList(c, "usage --previous", true)
}
