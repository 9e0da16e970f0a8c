package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/limiter"
)

const twoPlans = "version: 1\nbuckets: {monthly: {limit: 5000, period: month, key: [params.org], flags: {PRO: 50000, GOLD: 50000}}}\n"

// setInTurn sets overrides of acme, an hour apart.
func (c withCustomers) setInTurn(flags ...string) {
	for _, f := range flags {
		c.run("override set --param org=acme " + f)
		c.Clock.Advance(time.Hour)
	}
}

// order returns the names and authors of acme's overrides, the latest last.
func (c withCustomers) order() string {
	var list []string
	for _, o := range c.Nodes[0].Limiter().Overrides(limiter.Subject{Param: "org", Value: "acme"}) {
		list = append(list, o.Name+" by "+o.By)
	}
	return strings.Join(list, ", ")
}

func TestEditedExportKeepsTheOrderOfOverrides(t *testing.T) {
	t.Parallel()
	c := startOne(t, twoPlans)
	c.setInTurn("--name plan --flag PRO --by billing", "--name gift --extra monthly=1 --until never --by sam", "--name downgrade --no-flags --by sam")
	renamed := strings.Replace(strings.TrimPrefix(c.run("override list --csv"), "0 "), "PRO", "GOLD", 1)
	same(t, "the dry run", c.importCSV(renamed, "--dry-run"),
		`0 The file is valid. Overrides that would be added: 0, changed: 2, unchanged: 1
No customer would be locked out

LINE  OVERRIDE                 BEFORE    AFTER
   2  "plan" of org=acme       plan PRO  plan GOLD
   4  "downgrade" of org=acme  no plan   no plan
`)
	same(t, "the import", c.importCSV(renamed, ""), "0 Overrides added: 0, changed: 2, unchanged: 1\n"+inMemory)
	same(t, "the order", c.order(), "gift by sam, plan by anna, downgrade by sam")
	same(t, "the limit", c.Left(`{"buckets":["monthly"],"params":{"org":"acme"}}`), "monthly=5001")
	same(t, "again", c.importCSV(renamed, ""), "0 Overrides added: 0, changed: 0, unchanged: 3\n"+inMemory)
}

func TestUnchangedRowsOfAnImportOverruleNoOperator(t *testing.T) {
	t.Parallel()
	c := startOne(t, twoPlans)
	const nightly = "params.org,name,flags,billing_day\nacme,plan,PRO,\nacme,contract,PRO,15\n"
	c.importCSV(nightly, "")
	c.setInTurn("--name ticket --billing-day 20 --by sam")
	c.importCSV(nightly, "")
	same(t, "after the same file", c.order(), "plan by anna, contract by anna, ticket by sam")
	c.importCSV(strings.Replace(nightly, "PRO", "GOLD", 1), "")
	same(t, "after a change of another field", c.order(), "contract by anna, ticket by sam, plan by anna")
}

func TestUnchangedRowOvertakesNoRowThatAnOperatorHoldsBack(t *testing.T) {
	t.Parallel()
	c := startOne(t, twoPlans)
	const nightly = "params.org,name,flags,zone,billing_day\nacme,region,,Europe/Paris,\nacme,old,GOLD,Europe/Rome,\nacme,new,PRO,,5\n"
	c.importCSV(nightly, "")
	c.setInTurn("--name ticket --billing-day 9 --by sam")
	c.importCSV(strings.Replace(nightly, "Paris", "Berlin", 1), "")
	same(t, "order", c.order(), "old by anna, new by anna, ticket by sam, region by anna")
}

func TestImportNamesStoredOverridesThatOutlastTheirRows(t *testing.T) {
	t.Parallel()
	c := startOne(t, twoPlans)
	c.setInTurn("--name plan --flag PRO", "--name gift --extra monthly=1 --until never")
	const goesOn = `Line 2 has ended, but the stored override "plan" of org=acme goes on; ` +
		"to end it: weir override remove --param org=acme --name plan\n"
	for _, others := range []int{1, 1000} { // it looks up each customer, or reads the whole list
		file := "params.org,name,flags,until\nacme,plan,PRO,2025-12-31\nacme,trial,PRO,2025-12-31\n"
		for i := range others {
			file += fmt.Sprintf("org%d,plan,PRO,2025-12-31\n", i)
		}
		skipped := map[int]string{1: "3", 1000: "1,002"}[others]
		notes := ": 0, changed: 0, unchanged: 0\nSkipped " + skipped + " rows whose end has passed\n" + goesOn
		same(t, "the dry run", c.importCSV(file, "--dry-run"), "0 The file is valid. Overrides that would be added"+notes)
		same(t, "the import", strings.Replace(c.importCSV(file, ""), inMemory, "", 1), "0 Overrides added"+notes)
	}
	same(t, "the limit", c.Left(`{"buckets":["monthly"],"params":{"org":"acme"}}`), "monthly=50001")
}
