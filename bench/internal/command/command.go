// Package command has what the load test and the comparison need to run from a command line.
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/alecthomas/kong"
)

// Main calls run with a context that a signal cancels. If run fails, it exits with status 1.
func Main(run func(ctx context.Context, args []string, stdout, stderr io.Writer) error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// ErrHelped reports that the arguments asked for help, which has been printed.
var ErrHelped = errors.New("helped")

// Parse fills line from the arguments. It never exits.
func Parse(line any, args []string, options ...kong.Option) (parsed *kong.Context, err error) {
	parser, err := kong.New(line, append(options, kong.Name("bench"), kong.Exit(func(int) { panic(ErrHelped) }))...)
	if err != nil {
		return nil, err
	}
	defer func() {
		switch cause := recover(); cause {
		case nil:
		case ErrHelped:
			err = ErrHelped
		default:
			panic(cause)
		}
	}()
	return parser.Parse(args)
}
