package ask

import (
	"cmp"
	"fmt"
	"io"

	"weir/httpfront/adminapi"
)

// Forget removes a failed member that never returns.
type Forget struct {
	Member string `arg:"" name:"name" help:"Name of the member."`
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Forget) Help() string {
	return `Without this command, the nodes list a failed member for an hour, because it may return.

Example:

	# Remove the failed member weir-2
	weir forget weir-2

Notes:

Exit status: 0, or 1 if a living member did not answer, or 2 after an error.`
}

// Run removes the member on all nodes. It returns an error unless all have answered.
func (f *Forget) Run(stdout io.Writer) error {
	var found forgotten
	err := f.show(stdout, f.sign("/v1/forget", nil), adminapi.ForgetRequest{Member: f.Member}, &found)
	return cmp.Or(err, errIfUnreached(found.Unreached))
}

type forgotten struct{ adminapi.Forgotten }

func (f *forgotten) describe() string {
	text := printable(f.Member) + " is forgotten\n"
	if f.Unreached > 0 {
		text += fmt.Sprintf("Members that did not answer and may still list it: %d. Repeat the command when they do\n", f.Unreached)
	}
	return text
}
