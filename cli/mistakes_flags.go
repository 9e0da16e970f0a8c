package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"weir/internal/english"
)

// foreignFlags maps the flags of other programs to the flags of weir that do their job. The hint names the first of ours that the
// command has.
var foreignFlags = []struct{ theirs, ours []string }{
	{[]string{"--config", "--config-file", "--conf", "--rules"}, []string{"--policy"}},
	{[]string{"--peers", "--peer", "--seeds", "--seed", "--members"}, []string{"--join"}},
	{[]string{"--upstream", "--target", "--backend"}, []string{"--to"}},
	{[]string{"--port", "--listen", "--bind", "--addr", "--host", "--url", "--http", "--http-port"}, []string{"--listen", "--http", "--admin"}},
	{[]string{"--admin-port", "--metrics-port"}, []string{"--admin"}},
	{[]string{"--data-dir"}, []string{"--snapshot"}},
	{[]string{"--user"}, []string{"--account"}},
	{[]string{"--plan", "--tier"}, []string{"--flag"}},
}

// explainFlag names the flag that an unknown one probably stands for.
func explainFlag(failed *kong.ParseError, args []string) error {
	command := cmp.Or(failed.Context.Selected(), failed.Context.Model.DefaultCmd)
	var known []string
	for _, f := range slices.Concat(command.AllFlags(true)...) {
		known = append(known, "--"+f.Name)
	}
	flag := strings.TrimPrefix(unknownFlag.FindString(failed.Error()), "unknown flag ")
	typed := flag
	if i := slices.IndexFunc(args, hasOneDash); i >= 0 && hasOneDash(flag) { // the parser reads -policy as -p -o -l …
		typed, _, _ = strings.Cut(args[i], "=")
	}
	if hint := flagHint("--"+strings.TrimLeft(typed, "-"), known); hint != "" {
		return fmt.Errorf("unknown flag %s%s", typed, hint)
	}
	if strings.HasSuffix(failed.Error(), "?") && !hasOneDash(flag) { // the parser completes abbreviations
		return failed
	}
	return fmt.Errorf("unknown flag %s; see weir help %s", flag, command.Path())
}

func hasOneDash(argument string) bool {
	return len(argument) > 1 && argument[0] == '-' && argument[1] != '-'
}

// flagHint is [english.DidYouMean] that also knows the flags of other programs.
func flagHint(flag string, known []string) string {
	for _, row := range foreignFlags {
		for _, ours := range row.ours {
			if slices.Contains(row.theirs, flag) && slices.Contains(known, ours) {
				return english.DidYouMean(ours, known)
			}
		}
	}
	return english.DidYouMean(flag, known)
}
