package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/alecthomas/kong"

	"weir/cli/internal/ask"
	"weir/internal/english"
)

// prefix begins the names of all variables that set flags.
const prefix = "WEIR_"

// validateEnvironment refuses variables that are one typo away from a flag's variable, because the setting would silently have no
// effect.
func validateEnvironment(environment []string) error {
	var errs []error
	for _, name := range unknownVariables(environment) {
		known := knownVariables()
		if i := slices.IndexFunc(known, func(k string) bool { return isTypo(name, k) }); i >= 0 {
			errs = append(errs, fmt.Errorf("unknown variable %s; did you mean %s?", name, known[i]))
		}
	}
	return errors.Join(errs...)
}

// warnOfEnvironment warns of the unknown variables that are not typos. They are not errors, because applications and deploy
// scripts have their own, such as WEIR_URL.
func warnOfEnvironment(command any, stderr io.Writer) {
	for _, name := range unknownVariables(os.Environ()) {
		hint := "weir serve --help shows the variable of each flag"
		if meant := closestVariable(name); meant != "" {
			hint = "did you mean " + meant + "?"
		}
		if serve, ok := command.(*serveFlags); ok {
			newLogger(stderr, serve.LogFormat, serve.LogLevel).Warn("ignoring an unknown variable", "variable", name, "hint", hint)
		} else {
			fmt.Fprintf(stderr, "weir: ignoring the unknown variable %s; %s\n", name, hint)
		}
	}
}

// unknownVariables returns the variables that begin with WEIR_, but set no flag. It leaves out those that Kubernetes adds, and
// those for tests, which begin with WEIR_TEST_.
func unknownVariables(environment []string) (names []string) {
	for _, entry := range slices.Sorted(slices.Values(environment)) {
		name, _, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, prefix) && !strings.HasPrefix(name, prefix+"TEST_") &&
			!serviceLink.MatchString(entry) && !slices.Contains(knownVariables(), name) {
			names = append(names, name)
		}
	}
	return names
}

// isTypo reports whether two names differ only in one letter, or in the order of two neighbours.
func isTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && b == a[1:]+a[:1]
}

// serviceLink matches the variables that Kubernetes adds to each pod for a service called weir,
// weir-nodes and so on.
var serviceLink = regexp.MustCompile(`^WEIR_(\w+_)?` +
	`(SERVICE_HOST=|SERVICE_PORT(_\w+)?=|PORT(_\d+_(TCP|UDP|SCTP))?=(tcp|udp|sctp)://|PORT_\d+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR)=)`)

// closestVariable returns the known variable that was probably meant, or "".
func closestVariable(name string) string {
	var flags []string // The common prefix is cut off, because it would make all names similar.
	for _, k := range knownVariables() {
		flags = append(flags, strings.TrimPrefix(k, prefix))
	}
	if meant := english.Closest(strings.TrimPrefix(name, prefix), flags); meant != "" {
		return prefix + meant
	}
	return ""
}

// knownVariables returns the environment variables that set the flags of any command.
var knownVariables = sync.OnceValue(func() (names []string) {
	for _, command := range kong.Must(new(commandLine), kong.DefaultEnvars("WEIR")).Model.Leaves(false) {
		for _, flag := range command.Flags {
			names = append(names, flag.Envs...)
		}
	}
	return names
})

// A source is where the value of a flag comes from. A higher constant takes precedence.
type source int

const (
	fromDefault source = iota
	fromVariable
	fromArguments
)

// settleAlternatives chooses between flags that are alternatives: --http or --admin, and --csv or --json. It clears --admin or
// --json if that flag loses by its source.
func settleAlternatives(ctx *kong.Context) {
	if _, serves := ctx.Selected().Target.Addr().Interface().(*serveFlags); serves {
		return // A node listens on both ports.
	}
	_, httpSource := findFlag(ctx, "http")
	admin, adminSource := findFlag(ctx, "admin")
	if admin != nil && httpSource >= max(adminSource, fromVariable) {
		admin.Target.SetZero()
	}
	_, csvSource := findFlag(ctx, "csv")
	json, jsonSource := findFlag(ctx, "json")
	if json != nil && csvSource > jsonSource {
		json.Target.SetZero()
	}
}

// raiseDefaultTimeout gives weir usage a default timeout of a minute, which is how long a node may take to collect the usage from
// all members.
func raiseDefaultTimeout(ctx *kong.Context) {
	usage, isUsage := ctx.Selected().Target.Addr().Interface().(*ask.Usage)
	if _, from := findFlag(ctx, "timeout"); isUsage && from == fromDefault {
		usage.Timeout = time.Minute
	}
}

// chooseShownPolicy makes weir policy show ask a running node if its arguments have --admin.
func chooseShownPolicy(ctx *kong.Context) error {
	show, isShow := ctx.Selected().Target.Addr().Interface().(*ask.Show)
	if _, from := findFlag(ctx, "admin"); !isShow || from != fromArguments {
		return nil
	}
	if _, from := findFlag(ctx, "policy"); from == fromArguments {
		return errors.New("give either --policy for a file, or --admin for the policy of a running node")
	}
	show.AsksNode = true
	return nil
}

// setsAnyFlag reports whether an argument or a variable sets a flag of the selected command.
func setsAnyFlag(ctx *kong.Context) bool {
	return slices.ContainsFunc(ctx.Selected().Flags, func(flag *kong.Flag) bool {
		_, from := findFlag(ctx, flag.Name)
		return from != fromDefault
	})
}

// findFlag returns a flag of the selected command, or nil, and the source of its value.
func findFlag(ctx *kong.Context, name string) (*kong.Flag, source) {
	flags := ctx.Selected().Flags
	i := slices.IndexFunc(flags, func(f *kong.Flag) bool { return f.Name == name })
	if i < 0 {
		return nil, fromDefault
	}
	flag := flags[i]
	switch {
	case slices.ContainsFunc(ctx.Path, func(p *kong.Path) bool { return p.Flag == flag }):
		return flag, fromArguments
	case slices.ContainsFunc(flag.Envs, func(variable string) bool { return os.Getenv(variable) != "" }):
		return flag, fromVariable
	}
	return flag, fromDefault
}
