package file_test

import (
	"fmt"
	"testing"

	"weir/policy/file"
)

func TestLockoutMustSayWhetherSucceedClearsIt(t *testing.T) {
	const (
		undecided = `p.yaml:2: rule "log_in/failures" is a lockout without cleared_by_succeed; write cleared_by_succeed: true if your ` +
			"handler sends succeed after each right guess, or else cleared_by_succeed: false, which lets concurrent guesses pass"
		global  = "global: {limit: 50, window: 1s, effect: none}\n"
		byEmail = "buckets: {mail: {limit: 1, window: 1h, keyed_by: email}}\n"
	)
	for _, c := range []struct{ fields, rest, want string }{
		{"kind: lockout, key: email", "", undecided},
		{"kind: lockout, key: account", "", undecided},
		{"kind: lockout, key: ip64", "", undecided},
		{"kind: lockout, key: params.user", "", undecided},
		{`kind: "lockout:logins", key: [email, ip64]`, "", undecided},
		{"kind: lockout, key: email, cleared_by_succeed: null", "", undecided},
		{"kind: lockout, key: email", global, undecided},
		{"kind: lockout, key: email", byEmail, undecided},

		{"kind: lockout, key: email, cleared_by_succeed: true", "", "counts tries: true"},
		{"kind: lockout, key: email, cleared_by_succeed: false", "", "counts tries: false"},
		{"kind: quota, key: email", "", "counts tries: false"},
		{"kind: lockout, key: email", global + byEmail, "counts tries: false"}, // This is a copy of the built-in policy.
	} {
		source := "version: 1\nallowances: {log_in: {failures: {limit: 5, window: 15m, " + c.fields + "}}}\n" + c.rest
		p, _, err := file.Parse("p.yaml", []byte(source))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint("counts tries: ", p.OperationRules[0].CountsTries())
		}
		if got != c.want {
			t.Errorf("%s\ngot  %s\nwant %s", source, got, c.want)
		}
	}
}
