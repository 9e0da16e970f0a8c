package admin

import (
	"testing"

	"weir/limiter/customers"
	"weir/tests/kit/pin"
)

func TestQueriesNeverChange(t *testing.T) {
	const refusals = `[{"reason":"bucket","bucket":"a","credential":"b","application":"c","route":"d","ip":"e","count":1,` +
		`"first":"2027-01-01T00:00:00Z","last":"2027-01-02T00:00:00Z","retry_after":0.5,"blocked_until":"2027-01-03T00:00:00Z",` +
		`"estimated":true,"of_customer":true,"oversized":2,"plain":true,"params":"f","shadow":true,"caller_hash":"g","account":"h"}]`
	pin.Query(t, refusalsQuery, "refusals", "hash", refusals)
	pin.Query(t, searchQuery, "refusals by key", `{"bucket":"a","values":[1],"caller":2,"shadow":true}`, refusals)
	pin.Query(t, refusedCustomersQuery, "refused customers", "text", `[{"Param":"a","Value":"b"}]`)
	pin.Query(t, activityQuery, "activity", "request", "reply")
	pin.Query(t, policyAgeQuery, "policy age", "", `{"hash":"a","since":"2027-01-01T00:00:00Z","changed":true}`)
}

// During an upgrade, a client may get its next page from a node of another release.
func TestCursorOfUsageNeverChanges(t *testing.T) {
	cursor := usageCursor{list: 10, after: customers.UsagePosition{Share: 0.5, Key: 11}, listed: 12}
	pin.Equal(t, "the cursor", cursor.String(), "a-3fe0000000000000-b-c")
}
