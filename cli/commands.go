package cli

import (
	"cmp"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"weir/cli/internal/ask"
	"weir/cli/internal/console"
	"weir/cli/internal/openapi"
	"weir/cli/internal/probe"
	"weir/cli/internal/replay"
	"weir/node"
)

// commandLine is the table of commands. The type of a row holds the command's flags, and has one of
// the methods that [actionOf] knows. A new command needs a row here, and its name in docs/flags.md.
type commandLine struct {
	Serve serveFlags `cmd:"" default:"withargs" help:"Run a node."`
	Proxy proxyFlags `cmd:"" help:"Run a reverse proxy that limits an application."`

	Status  ask.Status  `cmd:"" help:"Show the members and what is wrong with them." group:"On call:"`
	Why     ask.Why     `cmd:"" help:"Show why a caller is limited." group:"On call:"`
	Decide  ask.Decide  `cmd:"" help:"Decide a request, or show, refund or reset a caller's limits." group:"On call:"`
	Top     ask.Top     `cmd:"" help:"Show who is refused or asks most, and what falls to \"*\"." group:"On call:"`
	Block   ask.Block   `cmd:"" help:"Refuse a caller for some time." group:"On call:"`
	Unblock ask.Unblock `cmd:"" help:"Lift a block." group:"On call:"`
	Reload  ask.Reload  `cmd:"" help:"Load the policy file of a node again." group:"On call:"`
	Forget  ask.Forget  `cmd:"" help:"Remove a failed member that never returns." group:"On call:"`
	Dismiss ask.Dismiss `cmd:"" help:"Stop reporting lost counts." group:"On call:"`
	Purge   ask.Purge   `cmd:"" help:"Drop the counts that a flood has left." group:"On call:"`

	Override ask.Override `cmd:"" help:"Change the plan or the limits of a customer." group:"Customers:"`
	History  ask.History  `cmd:"" help:"Show who has changed a customer, and why." group:"Customers:"`
	Usage    ask.Usage    `cmd:"" help:"List how much of their quotas customers have used." group:"Customers:"`

	Backup  ask.Backup  `cmd:"" help:"Write the counts and records of a cluster to a file." group:"Backups:"`
	Restore ask.Restore `cmd:"" help:"Merge a backup into a cluster." group:"Backups:"`

	Ready   ask.Ready      `cmd:"" help:"Check whether a node is ready for traffic." group:"Other commands:"`
	Policy  policyCmd      `cmd:"" help:"Work with policy files." group:"Other commands:"`
	Replay  replay.Command `cmd:"" help:"Try a policy on access logs." group:"Other commands:"`
	Probe   probe.Command  `cmd:"" help:"Try from outside whether a limit holds." group:"Other commands:"`
	Secret  secretCmd      `cmd:"" help:"Work with secret files." group:"Other commands:"`
	Explain explainArgs    `cmd:"" name:"help" help:"Explain a command." group:"Other commands:"`
	Version versionFlags   `cmd:"" help:"Print the version." group:"Other commands:"`

	PrintVersion kong.VersionFlag `name:"version" help:"Print the version." env:"-"`

	emptyAccount bool // emptyAccount is true if an empty --account makes a list show all customers, which gets a warning.
	// isBare is true if there is no argument, and no variable sets a flag of weir serve. weir then prints its help.
	isBare bool
}

// withoutOtherCommands returns an option that keeps only the command of the first argument in the parser. Reading the tags of all
// commands would take longer than most commands run.
func withoutOtherCommands(args []string) kong.Option {
	var others []string
	named := false
	for row := range reflect.TypeFor[commandLine]().Fields() {
		if _, isCommand := row.Tag.Lookup("cmd"); !isCommand {
			continue
		}
		if len(args) > 0 && args[0] == cmp.Or(row.Tag.Get("name"), strings.ToLower(row.Name)) {
			named = true
		} else {
			others = append(others, row.Name)
		}
	}
	if !named {
		return kong.IgnoreFields()
	}
	return kong.IgnoreFields(`^commandLine\.(` + strings.Join(others, "|") + `)$`)
}

// listsAllByEmptyAccount reports whether a command lists all customers because its --account is empty. A script may intend that,
// or may have an unset variable.
func listsAllByEmptyAccount(ctx *kong.Context, command any) bool {
	var customer ask.Customer
	switch c := command.(type) {
	case *ask.Usage:
		customer = c.Customer
	case *ask.OverrideList:
		customer = c.Customer
	default:
		return false
	}
	isAccount := func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == "account" }
	return customer == ask.Customer{} && slices.ContainsFunc(ctx.Path, isAccount)
}

type explainArgs struct {
	Command []string `arg:"" optional:"" help:"Command, such as status."`
}

type policyCmd struct {
	Init    initFlags   `cmd:"" help:"Print a short policy to start from."`
	Check   checkFlags  `cmd:"" help:"Check a policy file and list its mistakes."`
	Preview ask.Preview `cmd:"" help:"Show what a policy file would do to the customers of a running cluster."`
	Show    ask.Show    `cmd:"" help:"Print the policy that a node would load, or has in force."`
}

type initFlags struct{}

// checkFlags are the flags of weir policy check.
type checkFlags struct {
	File string `arg:"" help:"Policy file, folder of policies, or a file or directory for --envoy-config."`

	Buckets    bool `help:"Also list what each bucket counts by, where it counts refused requests, and what a full node does."`
	RoundTrips bool `help:"Also list the round trips that each route waits for, and how to save one."`

	openapi.Flags
}

type secretCmd struct {
	New newSecretFlags `cmd:"" help:"Print a new secret file."`
}

type newSecretFlags struct{}

// Run prints a new secret file.
func (*newSecretFlags) Run(stdout io.Writer) error {
	_, err := fmt.Fprint(stdout, node.NewSecret())
	return err
}

// An action executes a command and returns its exit status.
type action func(stdout, stderr io.Writer) (status int, err error)

// runCommand executes a row of [commandLine].
func runCommand(command any, stdout, stderr io.Writer) (status int, err error) {
	run := actionOf(command)
	if run == nil {
		return console.ExitUsage, fmt.Errorf("the command %T is not implemented", command)
	}
	if asks, ok := command.(interface{ WarnTo(io.Writer) }); ok {
		asks.WarnTo(stderr)
	}
	return run(stdout, stderr)
}

// actionOf returns the action of a row of [commandLine], or nil if it has none. A method Execute chooses
// its own exit status. A method Run leaves that to [console.ExitStatus].
func actionOf(command any) action {
	switch c := command.(type) {
	case interface {
		Execute(stdout, stderr io.Writer) (int, error)
	}:
		return c.Execute
	case interface {
		Run(stdout, stderr io.Writer) (bool, error)
	}:
		return func(stdout, stderr io.Writer) (int, error) { return console.ExitStatus(c.Run(stdout, stderr)) }
	case interface{ Run(io.Writer) (bool, error) }:
		return func(stdout, _ io.Writer) (int, error) { return console.ExitStatus(c.Run(stdout)) }
	case interface{ Run(io.Writer) error }:
		return func(stdout, _ io.Writer) (int, error) { return console.ExitStatus(true, c.Run(stdout)) }
	case interface{ Run() error }:
		return func(_, _ io.Writer) (int, error) { return console.ExitStatus(true, c.Run()) }
	}
	return nil
}
