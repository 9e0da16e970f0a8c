package main

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"weir/internal/text/spelling"
)

var (
	actionsOfDecide  = []string{"take", "peek", "charge", "refund", "reset", "release", "renew"}
	customerCommands = []string{"history", "override", "usage"}

	// unknownCaller matches the parser's error for the flags by which weir why and weir block name other callers.
	unknownCaller = regexp.MustCompile(`^unknown flag --(ip|caller)\b`)
	callerHash    = regexp.MustCompile(`^[0-9a-f]{16}$`)
)

// explainUsage adds to an error of the parser what to write instead.
func explainUsage(err error, args []string, parser *kong.Kong) error {
	text := err.Error()
	argument, unexpected := strings.CutPrefix(text, "unexpected argument ")
	switch {
	case len(args) == 0:
		return err
	case slices.Contains(actionsOfDecide, args[0]):
		return fmt.Errorf("unknown command %q; use weir decide --action %[1]s", args[0])
	case slices.Contains(customerCommands, args[0]) && unknownCaller.MatchString(text):
		return fmt.Errorf("%s; weir %s covers accounts and params, so give --account or --param", unknownCaller.FindString(text), args[0])
	case args[0] == "probe" && unexpected: // the argument may be a credential
		return errors.New("unexpected argument; give one URL, and put each header and body in quotes")
	case strings.Contains(text, "applies to the default command"):
		return fmt.Errorf("%w; write flags after the command", err)
	case !unexpected && !strings.HasPrefix(text, "expected ") || strings.HasSuffix(text, "?"):
		return err
	}
	var names []string
	for _, command := range parser.Model.Children {
		names = append(names, command.Name)
	}
	if command := args[0]; slices.Contains(names, command) {
		if flag := flagFor(argument); unexpected && hasFlag(err, flag) {
			return fmt.Errorf("%w; did you mean --%s %s?", err, flag, argument)
		}
		return fmt.Errorf("%w; see weir help %s", err, command)
	}
	if hint := spelling.Hint(argument, names); hint != "" {
		return fmt.Errorf("unknown command %q%s", argument, hint)
	}
	return fmt.Errorf("unknown command %q; commands: %s", argument, strings.Join(names, ", "))
}

// flagFor returns the flag that a value without one was probably meant for.
func flagFor(value string) string {
	address, _, _ := strings.Cut(value, "/")
	switch _, err := netip.ParseAddr(address); {
	case err == nil:
		return "ip"
	case strings.Contains(value, "="):
		return "param"
	case strings.HasPrefix(value, "/"):
		return "path"
	case callerHash.MatchString(value):
		return "caller"
	}
	return "account"
}

// hasFlag reports whether the command whose parsing has failed has a flag.
func hasFlag(err error, name string) bool {
	failed, ok := errors.AsType[*kong.ParseError](err)
	return ok && slices.ContainsFunc(failed.Context.Flags(), func(f *kong.Flag) bool { return f.Name == name })
}
