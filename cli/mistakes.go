package cli

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"weir/internal/english"
)

var (
	actionsOfDecide  = []string{"take", "peek", "charge", "refund", "reset", "release", "renew"}
	customerCommands = []string{"history", "override", "usage"}
	methods          = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}

	// verbs are more likely meant as a subcommand than as an account, as in weir block list.
	verbs = []string{"add", "all", "delete", "get", "help", "list", "ls", "remove", "rm", "set", "show", "status"}

	// curlLookalikes are flags of curl that resemble a flag of weir probe, and so must not count as typos.
	curlLookalikes = []string{"--cert", "--crlf", "--head", "--rate"}

	// unknownCaller matches the parser's error for the flags by which weir why and weir block name other callers.
	unknownCaller = regexp.MustCompile(`^unknown flag --(ip|caller)\b`)
	unknownFlag   = regexp.MustCompile(`^unknown flag -[\w.#:-]*`)
	callerHash    = regexp.MustCompile(`^[0-9a-f]{16}$`)
	namedValue    = regexp.MustCompile(`^[^=]+=[^=]`) // namedValue matches NAME=VALUE, but not the padding of Base64.
	subjectFlag   = regexp.MustCompile(`^--(account|caller|ip|param)(=|$)`)
	plainWord     = regexp.MustCompile(`^[\w@%+=:,./-]+$`)
)

// explainUsage rewrites an error of the parser, so that it says what to write instead.
func explainUsage(err error, args []string, parser *kong.Kong) error {
	text := err.Error()
	argument, unexpected := strings.CutPrefix(text, "unexpected argument ")
	failed, _ := errors.AsType[*kong.ParseError](err)
	switch {
	case len(args) == 0:
		return err
	case slices.Contains(actionsOfDecide, args[0]):
		return fmt.Errorf("unknown command %q; use weir decide --action %[1]s", args[0])
	case slices.Contains(customerCommands, args[0]) && unknownCaller.MatchString(text):
		return fmt.Errorf("%s; weir %s covers accounts and params, so give --account or --param", unknownCaller.FindString(text), args[0])
	case args[0] == "probe" && unexpected: // The argument may be a credential, so the error must not repeat it.
		return errors.New("unexpected argument; give one URL, and put each header and body in quotes")
	case args[0] == "probe" && unknownFlag.MatchString(text): // The parser's guess would mislead, as -h does for -k.
		return explainProbeFlag(err, unknownFlag.FindString(text))
	case failed != nil && unknownFlag.MatchString(text):
		return explainFlag(failed, args)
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
		flag := flagFor(argument)
		if unexpected && hasFlag(err, flag) && !isSecondSubject(flag, args) {
			return fmt.Errorf("%w; did you mean --%s %s?", err, flag, shellWord(argument))
		}
		return fmt.Errorf("%w; see weir help %s", err, command)
	}
	if hint := english.DidYouMean(argument, names); hint != "" {
		return fmt.Errorf("unknown command %q%s", argument, hint)
	}
	return fmt.Errorf("unknown command %q; commands: %s", argument, strings.Join(names, ", "))
}

// explainProbeFlag returns the error for an unknown flag of weir probe. It suggests a correction for a misspelt long flag. Any
// other flag is probably curl's.
func explainProbeFlag(err error, problem string) error {
	var names []string
	if failed, ok := errors.AsType[*kong.ParseError](err); ok {
		for _, f := range failed.Context.Flags() {
			names = append(names, "--"+f.Name)
		}
	}
	flag := strings.TrimPrefix(problem, "unknown flag ")
	mayBeMisspelt := strings.HasPrefix(flag, "--") && !slices.Contains(curlLookalikes, flag)
	if hint := english.DidYouMean(flag, names); mayBeMisspelt && hint != "" {
		return errors.New(problem + hint)
	}
	return fmt.Errorf("%s; curl's other flags are not supported, and weir help probe lists the probe's", problem)
}

// flagFor returns the flag that the user has probably left out before a value, or "".
func flagFor(value string) string {
	address, _, _ := strings.Cut(value, "/")
	switch _, err := netip.ParseAddr(address); {
	case err == nil:
		return "ip"
	case slices.Contains(verbs, value), strings.Contains(value, "://"):
		return ""
	case slices.Contains(actionsOfDecide, value):
		return "action"
	case slices.Contains(methods, value):
		return "method"
	case strings.HasPrefix(value, "/"):
		return "path"
	case namedValue.MatchString(value):
		return "param"
	case callerHash.MatchString(value):
		return "caller"
	}
	return "account"
}

// isSecondSubject reports whether a flag would name a customer or caller although the arguments already name one.
// The value then belongs to some other flag, as in weir block --ip 203.0.113.7 1h.
func isSecondSubject(flag string, args []string) bool {
	combinesParams := args[0] == "why" || args[0] == "decide"
	if flag == "param" && combinesParams {
		return false
	}
	return subjectFlag.MatchString("--"+flag) && slices.ContainsFunc(args, subjectFlag.MatchString)
}

// shellWord quotes a value if a shell would split or expand it.
func shellWord(value string) string {
	if plainWord.MatchString(value) {
		return value
	}
	return "'" + strings.ReplaceAll(value, "'", `'\''`) + "'"
}

// hasFlag reports whether the command whose parsing has failed has a flag.
func hasFlag(err error, name string) bool {
	failed, ok := errors.AsType[*kong.ParseError](err)
	return ok && slices.ContainsFunc(failed.Context.Flags(), func(f *kong.Flag) bool { return f.Name == name })
}
