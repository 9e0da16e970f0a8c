package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/httpfront/activity"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// start starts a node, and returns a function that adds its admin address to the arguments of a
// command.
func start(t *testing.T, change ...func(*daemon.Config)) (*nodetest.Cluster, func(...string) []string) {
	t.Helper()
	c := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), testclock.New(), change...)
	return c, func(args ...string) []string { return append(args, "--admin", c.Nodes[0].Self().Admin) }
}

func TestBlockCoversTheCredentialsOfAnAccount(t *testing.T) {
	t.Parallel()
	const applications = "This does not cover bearer tokens of applications; name one with --application ID\n"
	c, admin := start(t)
	// refused returns which callers of the account are refused.
	refused := func() (names string) {
		for _, caller := range []string{`"credential":"session"`, `"credential":"bot"`, `"credential":"bearer"`, `"credential":"admin_api_key"`, `"credential":"bearer","application":"7"`} {
			if !nodetest.Parse[nodetest.Decision](t, c.Decide(`{"route":"GET /users/@me","caller":{"account":"1001",`+caller+`}}`)).Allowed {
				names += caller + " "
			}
		}
		return names
	}
	expect(t, exitOK, `Account 1001 is blocked until 01:00:00 UTC
`+applications, "", admin("block", "--account", "1001", "--for", "1h", "--reason", "ticket 4711", "--by", "anna")...)
	same(t, "refused", refused(), `"credential":"session" "credential":"bot" "credential":"bearer" "credential":"admin_api_key" `)
	expect(t, exitOK, "Account 1001 (bearer 7) is blocked until 2026-01-03 00:00:00 UTC\n", "", admin("block", "--account", "1001", "--application", "7", "--for", "2d")...)
	same(t, "refused", refused(), `"credential":"session" "credential":"bot" "credential":"bearer" "credential":"admin_api_key" "credential":"bearer","application":"7" `)

	expect(t, exitOK, "Account 1001 is no longer blocked\n"+applications, "", admin("unblock", "--account", "1001")...)
	same(t, "refused", refused(), `"credential":"bearer","application":"7" `)
	expect(t, exitOK, "Account 1001 (bearer 7) is no longer blocked\n"+penaltiesUnchecked, "", admin("unblock", "--account", "1001", "--application", "7")...)
	same(t, "refused", refused(), "")
	expect(t, exitOK, "Account 1001 was not blocked\n"+applications, "", admin("unblock", "--account", "1001")...)
}

func TestBlockOfAddressOrHash(t *testing.T) {
	t.Parallel()
	_, admin := start(t)
	expect(t, exitOK, "Address 203.0.113.7 is blocked until 00:01:00 UTC\nThis does not cover requests from there with an account\n", "",
		admin("block", "--ip", "203.0.113.7", "--for", "1m")...)
	expect(t, exitOK, "Caller 0123456789abcdef is blocked until 00:01:00 UTC\n", "",
		admin("block", "--caller", "0123456789abcdef", "--for", "1m")...)
	expect(t, exitOK, `{"caller_hash":"0123456789abcdef","was_blocked":true,"unreached":0}`+"\n", "",
		admin("unblock", "--caller", "0123456789abcdef", "--json")...)
}

func TestFlagsOfACallerAreChecked(t *testing.T) {
	t.Parallel()
	const name = "weir: name the caller with one of --account ID, --ip ADDRESS and --caller HASH\n"
	for _, tt := range []struct {
		says string
		args []string
	}{
		{name, []string{"block", "--for", "1h"}},
		{name, []string{"unblock"}},
		{name, []string{"unblock", "--account", "1", "--ip", "192.0.2.1"}},
		{"weir: --for: say for how long, such as 1h\n", []string{"block", "--account", "1"}},
		{"weir: --credential and --application need --account\n", []string{"unblock", "--ip", "192.0.2.1", "--credential", "bot"}},
		{"weir: --application needs --credential bearer\n", []string{"unblock", "--account", "1", "--credential", "bot", "--application", "7"}},
	} {
		expect(t, exitUsage, "", tt.says, tt.args...)
	}
}

func TestCommandsRefuseAnswersOfOtherPrograms(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }))
	defer web.Close()
	for _, args := range [][]string{
		{"status"}, {"why", "--account", "1"}, {"top"}, {"block", "--account", "1", "--for", "1h"}, {"unblock", "--account", "1"}, {"reload"}, {"forget", "weir-2"},
		{"dismiss"}, {"purge", "--up-to", "1"}, {"usage"}, {"override", "list"}, {"override", "remove", "--account", "1"},
	} {
		expect(t, exitUsage, "", "weir: "+web.URL+": this is not the admin listener of a node\n", append(args, "--admin", web.URL)...)
	}
}

func TestTopShowsRefusals(t *testing.T) {
	t.Parallel()
	c, admin := start(t)
	expect(t, exitOK, "No request was refused in the last 10m, not counting the last 5 seconds or /v1/check\n", "", admin("top")...)
	c.DecideMany(61, guildEmojis)
	if status, _, says := command(admin("block", "--account", "1001", "--for", "1h")...); status != exitOK {
		t.Fatal(says)
	}
	c.Decide(guildEmojis)
	c.Clock.Advance(activity.Step)
	expect(t, exitOK, `Most refusals in the last 10m, on all nodes

BUCKET                       REFUSED
guild:emojis:list::guild_id        1

CALLER                                                       REFUSED
a70f4aa261fa813f (account 1001, blocked) (from 203.0.113.7)        2

What a caller requests: weir why --caller HASH
`, "", admin("top")...)
}

func TestReloadShowsWhetherTheFileIsGood(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "policy.yaml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, admin := start(t, func(c *daemon.Config) { c.PolicyFile = file })
	write("version: 1\nbuckets: {a: {limit: 20, window: 10h}}\n")
	expect(t, exitOK, `warning: since 2026-01-01 00:00:00 UTC, "a" begins anew: its name is new, and the counts of the removed "auth:register" do not carry over
The node uses its policy file now: policy 049f9224
`, "", admin("reload")...)
	write("version: 1\nbuckets: {a: {limit: many, window: 10h}}\n")
	expect(t, exitUsage, "", "weir: http://"+c.Nodes[0].Self().Admin+": HTTP 400: "+file+`:2: the limit of bucket "a" is many; write a number from 0 to 4294967295, in plain digits`+"\n", admin("reload")...)
}

func TestWrongUsageIsExplained(t *testing.T) {
	const commands = "; commands: serve, proxy, status, why, decide, top, block, unblock, reload, forget, dismiss, purge, override, history, usage, backup, restore, ready, policy, replay, probe, secret, help, version\n"
	for _, tt := range []struct{ args, says string }{
		{"status now", "unexpected argument now; see weir help status\n"},
		{"stauts", `unknown command "stauts"; did you mean "status"?` + "\n"},
		{"why 1001", "unexpected argument 1001; did you mean --account 1001?\n"},
		{"why 16cf3b58ef59952c", "unexpected argument 16cf3b58ef59952c; did you mean --caller 16cf3b58ef59952c?\n"},
		{"block 203.0.113.0/24", "unexpected argument 203.0.113.0/24; did you mean --ip 203.0.113.0/24?\n"},
		{"override list org=acme", "unexpected argument org=acme; did you mean --param org=acme?\n"},
		{"history 203.0.113.7", "unexpected argument 203.0.113.7; see weir help history\n"},
		{"block list", "unexpected argument list; see weir help block\n"},
		{"why help", "unexpected argument help; see weir help why\n"},
		{"block --ip 203.0.113.7 1h", "unexpected argument 1h; see weir help block\n"},
		{"why --account=Ann Lee", "unexpected argument Lee; see weir help why\n"},
		{"override set --account 1 monthly=5", "unexpected argument monthly=5; see weir help override\n"},
		{"why GET /a", "unexpected argument GET; see weir help why\n"},
		{"why http://localhost/a", "unexpected argument http://localhost/a; see weir help why\n"},
		{"decide peek --account 1", "unexpected argument peek; did you mean --action peek?\n"},
		{"decide POST /a", "unexpected argument POST; did you mean --method POST?\n"},
		{"decide /a?b=c", "unexpected argument /a?b=c; did you mean --path '/a?b=c'?\n"},
		{"why auth0|17", "unexpected argument auth0|17; did you mean --account 'auth0|17'?\n"},
		{"why dGVzdA==", "unexpected argument dGVzdA==; did you mean --account dGVzdA==?\n"},
		{"why --account 1 org=acme", "unexpected argument org=acme; did you mean --param org=acme?\n"},
		{"forget", `expected "<name>"; see weir help forget` + "\n"},
		{"refund --account 1", `unknown command "refund"; use weir decide --action refund` + "\n"},
		{"reset", `unknown command "reset"; use weir decide --action reset` + "\n"},
		{"history --ip 203.0.113.7", "unknown flag --ip; weir history covers accounts and params, so give --account or --param\n"},
		{"override list --caller=00ff", "unknown flag --caller; weir override covers accounts and params, so give --account or --param\n"},
		{"-policy x.yaml", `unknown flag -policy; did you mean "--policy"?` + "\n"},
		{"serve -http=:1", `unknown flag -http; did you mean "--http"?` + "\n"},
		{"status -json", `unknown flag -json; did you mean "--json"?` + "\n"},
		{"-polcy x.yaml", `unknown flag -polcy; did you mean "--policy"?` + "\n"},
		{"--polcy x.yaml", `unknown flag --polcy; did you mean "--policy"?` + "\n"},
		{"--snap x", `unknown flag --snap, did you mean "--snapshot"?` + "\n"},
		{"--config x.yaml", `unknown flag --config; did you mean "--policy"?` + "\n"},
		{"-config x.yaml", `unknown flag -config; did you mean "--policy"?` + "\n"},
		{"--peers=a,b", `unknown flag --peers; did you mean "--join"?` + "\n"},
		{"serve --port 9000", `unknown flag --port; did you mean "--http"?` + "\n"},
		{"status --port 9000", `unknown flag --port; did you mean "--admin"?` + "\n"},
		{"why --user ann", `unknown flag --user; did you mean "--account"?` + "\n"},
		{"override set --plan PRO", `unknown flag --plan; did you mean "--flag"?` + "\n"},
		{"--admin-port 1", `unknown flag --admin-port; did you mean "--admin"?` + "\n"},
		{"status --http a", `unknown flag --http; did you mean "--admin"?` + "\n"},
		{"status --peers a", "unknown flag --peers; see weir help status\n"},
		{"-p 9000", "unknown flag -p; see weir help serve\n"},
		{"policy check -xsecret", "unknown flag -x; see weir help policy check\n"},
		{"help start", `unknown command "start"` + commands},
		{"--name one start", `unknown command "start"` + commands},
		{"--admin 127.0.0.1:8081 status", `flag --admin applies to the default command "serve", not "status"; write flags after the command` + "\n"},
	} {
		expect(t, exitUsage, "", "weir: "+tt.says, strings.Fields(tt.args)...)
	}
}

func TestHelpAndVersion(t *testing.T) {
	t.Parallel()
	for _, tt := range [][2][]string{
		{{"help"}, {"--help"}},
		{{"help", "status"}, {"status", "--help"}},
		{{"help", "policy", "check"}, {"policy", "check", "--help"}},
	} {
		_, want, _ := command(tt[1]...)
		expect(t, exitOK, want, "", tt[0]...)
	}
	expect(t, exitOK, "weir "+versionText()+"\n", "", "version")
	expect(t, exitOK, "weir "+versionText()+"\n", "", "--version")
}

// The account and its credentials are those of the tests above.
func TestWhyExplainsRefusals(t *testing.T) {
	t.Parallel()
	c, admin := start(t)
	why := admin("why", "--account", "1001")
	const unexamined = "Not examined, apart from recent refusals: bearer tokens of applications, oauth_dev:clients:update::client_id, oauth_dev:clients:rotate_secret::client_id, " +
		"oauth_dev:clients:delete::client_id, oauth_dev:teams:delete::team_id and "
	expect(t, exitOK, "Account 1001 is not limited now, and was not refused in the last ten minutes\n"+unexamined+"134 more\n", "", why...)
	c.DecideMany(62, guildEmojis)
	expect(t, exitFailed, `Account 1001 is limited now: refused by bucket guild:emojis:list::guild_id, free again in 1s
`+unexamined+`133 more

BUCKET                   USED  LIMIT  ALL BACK BY              LIMIT FROM
global (credential=bot)    6%     50  2026-01-01 00:00:01 UTC  policy (assumed)
`+assumedFigures+`

LAST      TIMES  CREDENTIAL  ADDRESS      BUCKET                       ROUTE
00:00:00      2  bot         203.0.113.7  guild:emojis:list::guild_id  GET /guilds/:guild_id/emojis
`, "", why...)
	c.Clock.Advance(time.Minute)
	expect(t, exitOK, `Account 1001 is not limited now. It was last refused at 00:00:00 UTC by bucket guild:emojis:list::guild_id
`+unexamined+`134 more

LAST      TIMES  CREDENTIAL  ADDRESS      BUCKET                       ROUTE
00:00:00      2  bot         203.0.113.7  guild:emojis:list::guild_id  GET /guilds/:guild_id/emojis
`, "", why...)

	block := admin("block", "--account", "1001", "--credential", "bot", "--for", "1h", "--reason", "ticket 4711", "--by", "anna")
	if status, _, says := command(block...); status != exitOK {
		t.Fatal(says)
	}
	c.Decide(guildEmojis)
	expect(t, exitFailed, `Account 1001 (bot) is blocked by anna (unverified) until 01:01:00 UTC, reason "ticket 4711"
A block does not cover limits inside handlers
`+unexamined+`134 more

BLOCKED  UNTIL         BY                 REASON
bot      01:01:00 UTC  anna (unverified)  ticket 4711

LAST      TIMES  CREDENTIAL  ADDRESS      BUCKET                       ROUTE
00:01:00      1  bot         203.0.113.7  (blocked)                    GET /guilds/:guild_id/emojis
00:00:00      2  bot         203.0.113.7  guild:emojis:list::guild_id  GET /guilds/:guild_id/emojis
`, "", why...)
}
