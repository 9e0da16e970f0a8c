// Package console has what all commands share about their process: the exit statuses, and the test for a terminal.
package console

import "os"

// Exit statuses.
const (
	ExitOK     = 0
	ExitFailed = 1 // the node did not stop cleanly, the cluster is unwell, or the request or caller is refused
	ExitUsage  = 2 // a flag or file is invalid, the node cannot start, or no node answers
)

// ExitStatus converts the result of a command's method Run to an exit status, and the error to print. An error with a method
// IsPrinted gives ExitFailed, and is not printed again.
func ExitStatus(good bool, err error) (int, error) {
	_, isBadResult := err.(interface{ IsPrinted() })
	switch {
	case isBadResult:
		return ExitFailed, nil
	case err != nil:
		return ExitUsage, err
	case !good:
		return ExitFailed, nil
	}
	return ExitOK, nil
}

// IsTerminal reports whether a reader or writer is a terminal.
func IsTerminal(stream any) bool {
	f, isFile := stream.(*os.File)
	if !isFile {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
