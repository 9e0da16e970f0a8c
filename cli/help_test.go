package cli

import (
	"regexp"
	"strings"
	"testing"
)

func TestHelpHasExamplesThenFlagsThenNotes(t *testing.T) {
	t.Parallel()
	order := regexp.MustCompile(`(?s)\nExamples?:\n\n    # .*\nFlags:\n.*\n\nNotes:\n\n\S`)
	for _, leaf := range leaves(t) {
		_, notes, hasNotes := strings.Cut(leaf.Detail, notesHeading)
		if !hasNotes {
			continue
		}
		_, help, _ := command(append(strings.Fields(leaf.Path()), "--help")...)
		_, printed, _ := strings.Cut(help, notesHeading)
		if !order.MatchString(help) {
			t.Errorf("the help of %s is out of order:\n%s", leaf.Path(), help)
		}
		if strings.Join(strings.Fields(printed), " ") != strings.Join(strings.Fields(notes), " ") {
			t.Errorf("the help of %s does not end with its notes:\n%s", leaf.Path(), help)
		}
	}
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
