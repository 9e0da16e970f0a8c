package cli

import (
	"io"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"weir/tests/kit/nodetest"
)

// leaves returns the commands that have no subcommands.
func leaves(t *testing.T) []*kong.Node {
	t.Helper()
	return kong.Must(new(commandLine), kong.Name("weir"), kong.DefaultEnvars("WEIR")).Model.Leaves(false)
}

// invocation returns the shortest arguments that select a command.
func invocation(command *kong.Node) []string {
	args := strings.Fields(command.FullPath())[1:]
	for range command.Positional {
		args = append(args, "any")
	}
	return args
}

// The page lists these flags once, for all commands that ask a node.
func TestSharedFlagsAndVariablesWorkInEveryCommand(t *testing.T) {
	page := nodetest.ReadFile(t, "../docs/flags.md")
	section := func(heading string) string {
		_, text, _ := strings.Cut(page, "\n## "+heading)
		text, _, _ = strings.Cut(text, "\n## ")
		return text
	}
	rows := regexp.MustCompile("(?m)^\\| `--([a-z-]+).*").FindAllStringSubmatch(section("Asking a node"), -1)
	if len(rows) == 0 {
		t.Fatal("the page lists no flags")
	}
	for _, command := range leaves(t) {
		if command.Name == "proxy" { // a server, whose flags have a section of their own
			continue
		}
		if !slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return f.Name == "token-file" }) {
			continue
		}
		var listed []string
		for _, row := range rows {
			text, name := row[0], row[1]
			if strings.Contains(text, "only for") && !strings.Contains(text, "`"+command.FullPath()+"`") {
				continue
			}
			listed = append(listed, name)
			i := slices.IndexFunc(command.Flags, func(f *kong.Flag) bool { return f.Name == name })
			if i < 0 {
				t.Errorf("%s lacks --%s", command.FullPath(), name)
				continue
			}
			want := []string{prefix + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))}
			want = append(want, regexp.MustCompile(`WEIR_\w+`).FindAllString(text, -1)...)
			if got := command.Flags[i].Envs; !slices.Equal(got, want) {
				t.Errorf("%s --%s reads %q, and the page says %q", command.FullPath(), name, got, want)
			}
		}
		for _, flag := range command.Flags {
			if len(flag.Envs) == 0 || slices.Contains(listed, flag.Name) {
				continue
			}
			exception := regexp.MustCompile("`" + command.FullPath() + "` reads .*`" + flag.Envs[0] + "`")
			if !exception.MatchString(page) {
				t.Errorf("%s reads %s, which the page does not say; add env:\"-\" to the flag", command.FullPath(), flag.Envs[0])
			}
		}
	}
}

func TestDecideAndReadyAskEitherPort(t *testing.T) {
	self := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), nil).Nodes[0].Self()
	const unused = "not an address"
	for name, c := range map[string]struct {
		args []string
		env  map[string]string
	}{
		"--admin":                   {args: []string{"--admin", self.Admin}},
		"WEIR_ADMIN":                {env: map[string]string{"WEIR_ADMIN": self.Admin}},
		"--admin before WEIR_HTTP":  {[]string{"--admin", self.Admin}, map[string]string{"WEIR_HTTP": unused}},
		"--http before WEIR_ADMIN":  {[]string{"--http", self.HTTP}, map[string]string{"WEIR_ADMIN": unused}},
		"--http before --admin":     {args: []string{"--http", self.HTTP, "--admin", unused}},
		"WEIR_HTTP before the rest": {env: map[string]string{"WEIR_HTTP": self.HTTP, "WEIR_ADMIN": unused}},
	} {
		t.Run(name, func(t *testing.T) {
			for variable, value := range c.env {
				t.Setenv(variable, value)
			}
			for _, args := range [][]string{{"ready"}, {"decide", "--route", "GET /users/@me", "--ip", "192.0.2.1"}} {
				if exit, _, says := command(append(args, c.args...)...); exit != exitOK {
					t.Errorf("weir %s exits with %d: %s", args[0], exit, says)
				}
			}
		})
	}
}

func TestCSVFlagWinsOverJSONVariable(t *testing.T) {
	t.Setenv("WEIR_JSON", "true")
	for args, want := range map[string]bool{"usage": true, "usage --csv": false, "usage --csv --json": true} {
		_, line, err := parseFlags(strings.Fields(args), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if line.Usage.JSON != want {
			t.Errorf("weir %s: JSON is %t", args, line.Usage.JSON)
		}
	}
}

func TestEveryCommandRunsItsOwnMethod(t *testing.T) {
	for _, leaf := range leaves(t) {
		if leaf.Name == "help" { // parseFlags answers it
			continue
		}
		selected, _, err := parseFlags(invocation(leaf), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := reflect.TypeOf(selected).Elem(), leaf.Target.Type(); got != want {
			t.Errorf("%s selects %s, not %s", leaf.FullPath(), got, want)
		}
		if actionOf(selected) == nil {
			t.Errorf("%s has no method that actionOf knows", leaf.FullPath())
		}
	}
}

func TestCommandWithoutMethodIsAnError(t *testing.T) {
	status, err := runCommand(new(struct{}), io.Discard, io.Discard)
	if status != exitUsage || err == nil {
		t.Errorf("status %d, error %v", status, err)
	}
}
