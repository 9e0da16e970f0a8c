// Package cli has the commands of weir, with their flags and their help.
//
// Other programs may not rely on this package: any release may change it.
package cli

import (
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"

	"weir/cli/internal/console"
)

// version is the version of the release, or empty in other builds.
var version string

// Main executes the command line of the process, and returns its exit status.
func Main(release string) int {
	version = release
	return run(os.Args[1:], os.Stdout, os.Stderr)
}

// run executes one command and returns its exit status.
func run(args []string, stdout, stderr io.Writer) int {
	status, err := execute(args, stdout, stderr)
	printError(stderr, err)
	return status
}

// printError prints exactly one line for each error, and nothing for nil.
func printError(stderr io.Writer, err error) {
	if list, ok := err.(interface{ Lines() []string }); ok {
		for _, line := range list.Lines() {
			fmt.Fprintln(stderr, "weir:", line)
		}
	} else if err != nil {
		fmt.Fprintln(stderr, "weir:", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
}

func execute(args []string, stdout, stderr io.Writer) (status int, err error) {
	command, line, err := parseFlags(args, stdout)
	if err != nil {
		return console.ExitUsage, err
	}
	if command == nil { // parseFlags has printed the help
		return console.ExitOK, nil
	}
	if line.isBare {
		_, _, err := parseFlags([]string{"--help"}, stderr)
		warnOfEnvironment(nil, stderr) // An unknown variable may have been meant to configure a node.
		return console.ExitUsage, err
	}
	switch command.(type) {
	case *serveFlags: // A node warns by itself, through its log queue.
	case *proxyFlags: // The proxy reads no variables.
	default:
		warnOfEnvironment(command, stderr)
	}
	if line.emptyAccount {
		fmt.Fprintln(stderr, "weir: warning: --account is empty, so the list has all customers; leave the flag out if you mean that")
	}
	return runCommand(command, stdout, stderr)
}

type versionFlags struct{}

// Run prints the version.
func (*versionFlags) Run(stdout io.Writer) error {
	_, err := fmt.Fprintln(stdout, "weir", versionText())
	return err
}

func versionText() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}
