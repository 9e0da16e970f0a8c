package ask

import (
	"io"

	"weir/httpfront/adminapi"
	"weir/policy/file"
)

// Preview shows what a policy file would do to customers.
type Preview struct {
	File string `arg:"" help:"Policy file."`
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Preview) Help() string {
	return `Compares the file with the policy of a running node and with the live counts, and changes nothing. It shows which requests may become invalid, who would be locked out or freed at once, which overrides would become inert, and which buckets would begin anew.

Example:

	# Preview an edit before you deploy it
	weir policy preview limits.yaml

Notes:

Exit status: 0 if the file does no harm; 1 if it locks customers out or may do so, may make requests invalid, makes overrides inert, or makes a bucket begin anew; 2 after an error.

weir can list the customers of reported buckets, and those with an override. It lists every other edit under "Not checked", unless that is known to be harmless. It waits at least a minute, whatever --timeout says.

For a reported bucket, it knows the plan or limit of each customer's last request. Other rows say assumed, because the API may send other plans or limits. It ignores the costs that requests bring, and the files of --envoy-config. It warns if a new zone or starts moves the end of the running period, which does not change the exit status.

A lower limit for a window keeps the percentage used, so it seldom locks anybody out at once, but callers reach it sooner. If it returns a unit within a minute, the preview of an override ignores the bearer tokens that it cannot list.

It sees the penalties of block_for. In a bucket with a burst, a higher limit can still refuse a request that brings a limit of its own or several plans, because its burst may fall.`
}

// Run prints the effect, and reports whether it is harmless.
func (p *Preview) Run(stdout io.Writer) (harmless bool, err error) {
	text, err := file.Read(p.File)
	if err != nil {
		return false, err
	}
	request := adminapi.PreviewRequest{Policy: string(text), File: p.File}
	p.Timeout = max(p.Timeout, previewTimeout)
	var found adminapi.Previewed
	line, err := p.ask("/v1/policy/preview", request, &found)
	if err != nil {
		return false, err
	}
	return found.Effect.IsHarmless(), p.print(stdout, describeEffect(found.Effect), line)
}
