package ask

import (
	"fmt"
	"io"
	"strings"

	"weir/httpfront/adminapi"
)

// Reload makes a node read its policy file again.
type Reload struct {
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Reload) Help() string {
	return `Loads the policy file of the node at once, and prints its errors. Every node also reads its own files by itself, within three seconds after a change. So this command shows whether the new file is good; weir status shows whether all nodes use it.

Example:

	# Load an edited policy
	weir reload

Notes:

It also says which buckets the edits of the last hour have made begin anew, and when edited periods end.`
}

// Run prints which policy is in force now.
func (r *Reload) Run(stdout io.Writer) error {
	return r.show(stdout, r.sign("/v1/policy/reload", nil), struct{}{}, new(reloaded))
}

type reloaded struct{ adminapi.Reloaded }

func (r *reloaded) describe() string {
	var b strings.Builder
	for _, w := range r.Warnings {
		b.WriteString("warning: " + printable(w) + "\n")
	}
	fmt.Fprintf(&b, "The node uses its policy file now: policy %s\n", printable(r.Policy[:min(len(r.Policy), 8)]))
	return b.String()
}
