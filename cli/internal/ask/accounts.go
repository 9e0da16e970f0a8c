package ask

import (
	"slices"

	"weir/limiter/customers"
)

// withAccount adds the account to the label of a caller, unless it is empty because no node has shown it.
func withAccount(caller, account string) string {
	if account == "" {
		return caller
	}
	return caller + " (account " + printable(account) + ")"
}

// addAccounts adds a last column to a table of refusals if any of them has an account.
func (t *table) addAccounts(refusals []customers.Refusal) {
	if !slices.ContainsFunc(refusals, func(r customers.Refusal) bool { return r.Account != "" }) {
		return
	}
	t.numbers = append(t.numbers, false)
	t.rows[0] = append(t.rows[0], "ACCOUNT")
	for i, r := range refusals {
		t.rows[i+1] = append(t.rows[i+1], orDash(r.Account))
	}
}
