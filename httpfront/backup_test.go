package httpfront

import (
	"strings"
	"testing"

	"weir/internal/testkit/apitest"
)

// restores sends a node its own backup, and returns the answers to a check and to a wrong confirmation.
func (n *node) restores(headers ...string) (checked, refused apitest.Reply) {
	file := n.sendAs("GET", n.admin+"/v1/backup", "", headers...).Body
	headers = append(headers, "Content-Type", "application/octet-stream")
	return n.sendAs("POST", n.admin+"/v1/restore", file, headers...), n.sendAs("POST", n.admin+"/v1/restore?confirm=x", file, headers...)
}

func TestRestoreOnlyChecksUntilItIsConfirmed(t *testing.T) {
	n := start(t, setup{rules: oneBucket})
	checked, refused := n.restores()
	same(t, "the check", strings.Contains(checked.Body, `"restored":false`), true)
	same(t, "another backup", refused.Status, 409)
	for target, status := range map[string]int{"/v1/restore": 400, "/v1/restore?dry_run=true": 400} {
		same(t, target, n.sendAs("POST", n.admin+target, "weir backup 1\n", "Content-Type", "application/octet-stream").Status, status)
	}
	same(t, "a type that any page may post", n.sendAs("POST", n.admin+"/v1/restore", "", "Content-Type", "text/plain").Status, 415)
	same(t, "bytes elsewhere", n.sendAs("POST", n.admin+"/v1/dismiss", "{}", "Content-Type", "application/octet-stream").Status, 415)
	n.front.ready.Store(false)
	same(t, "a node that joins", n.send("GET", n.admin+"/v1/backup", "").Status, 503)
}
