package file_test

import (
	"fmt"
	"testing"

	"weir/policy/file"
)

func TestRuleThatCountsWholeAddressesGetsAWarning(t *testing.T) {
	const warning = `3: rule "log_in/failures" counts whole addresses, and one IPv6 client has billions; ` +
		"write ip64, which is the same for IPv4"
	for key, want := range map[string]string{"ip": warning, "[email, ip]": warning, "ip64": "", "subnet": ""} {
		source := "version: 1\nallowances:\n  log_in: {failures: {kind: lockout, limit: 5, window: 15m, cleared_by_succeed: true, key: " +
			key + "}}"
		_, warnings, err := file.Parse("limits.yaml", []byte(source))
		var got string
		for _, w := range warnings {
			got += fmt.Sprint(w.Line, ": ", w.Text)
		}
		if err != nil || got != want {
			t.Errorf("%s: got %q and %v, want %q", key, got, err, want)
		}
	}
}
