package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestCheckListsRoundTripsOfTheReadme(t *testing.T) {
	t.Parallel()
	const path = "../examples/limits.yaml"
	_, summary, _ := command("policy", "check", path)
	expect(t, exitOK, summary+`ROUTE                    ROUND TRIPS  BUCKETS, BY PARTITION  TO SAVE ONE
GET /orgs/:org/search    2            user | monthly         begin the key of user with params.org, in a copy for routes with :org
POST /orgs/:org/exports  2            user | exports         begin the key of user with params.org, in a copy for routes with :org
POST /resend-code        1            resend
*                        1            user

Keep the counts whose keys begin alike below 100,000; see docs/routes.md#large-tenants
`, "", "policy", "check", "--round-trips", path)
}

func TestRoundTripsFollowThePlan(t *testing.T) {
	t.Parallel()
	const buckets = `version: 1
buckets:
  user:    {limit: 1, window: 1m}
  daily:   {limit: 1, window: 1d}
  member:  {limit: 1, window: 1m, key: [params.org, caller]}
  org:     {limit: 1, window: 1m, key: [params.org]}
  address: {limit: 1, window: 1m, key: [ip]}
  guest:   {limit: 1, window: 1m, key: [anonymous]}
  account: {limit: 1, window: 1m, key: [account]}
  all:     {limit: 1, window: 1m, key: []}
  plans:   {limit: 1, window: 1m, key: [params.org], flags: {A: {limit: 1, window: 1h}, B: {limit: 1, window: 1d}}}
routes:
  GET /:org: `
	for _, c := range []struct{ route, more, want string }{
		{"[]", "", "1"},
		{"[member, org]", "", "1; member, org"},
		{"[org, user, daily]", "mode: in_order", "2; org | user, daily; begin the key of user, daily with params.org"},
		{"[user, org, daily]", "mode: in_order", "3; user | org | daily; list daily right after user"},
		{"[address, org, all]", "mode: in_order", "3; address | org | all"},
		{"[address, org, all]", "", "2 to 5; address | org | all"},
		{"[member, org, user]", "global: {limit: 1, window: 1s, effect: revoke_session}", "2 to 4; global | member, org | user"},
		{"[address, guest]", "", "2; address | guest"},
		{"[account, user]", "", "2; account | user"},
		{"[address, plans]", "", "3; address | plans"},
		{"[user, org]", "global: {limit: 1, window: 1s}", "2; global, user | org"},
		{"[user, org]", "mode: all", "2 to 4; user | org; begin the key of user with params.org"},
		{"[user, org, address]", "mode: all", "2 to 5; user | org | address"},
		{"[member, org]", "mode: all", "1; member, org"},
	} {
		path := filepath.Join(t.TempDir(), "limits.yaml")
		if err := os.WriteFile(path, []byte(buckets+c.route+"\n"+c.more), 0o600); err != nil {
			t.Fatal(err)
		}
		status, out, problems := command("policy", "check", "--round-trips", path)
		if status != exitOK {
			t.Fatal(problems)
		}
		_, row, _ := strings.Cut(out, "GET /:org")
		row, bound, _ := strings.Cut(row, "\n")
		same(t, c.route+" names the bound", fmt.Sprint(bound != ""), fmt.Sprint(strings.Contains(c.want, "begin the key")))
		same(t, c.route+" "+c.more, regexp.MustCompile("  +").ReplaceAllString(strings.TrimSpace(row), "; "), c.want)
	}
}
