package customers

import "testing"

// Package records tests what Urgent does to a full table.
func TestOnlyBlocksMayExceedTheBoundOfOverrides(t *testing.T) {
	acme := Subject{Param: "org", Value: "acme"}
	same(t, "a block", recordOf(&Override{Subject: acme, Name: BlockName, Blocked: true, Until: noon}).Urgent, true)
	same(t, "a plan", recordOf(&Override{Subject: acme, Flags: []string{"PRO"}}).Urgent, false)
}
