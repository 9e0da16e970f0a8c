package node

import (
	"log/slog"
	"strings"
	"testing"

	"weir/internal/faults"
	"weir/tests/kit/apitest"
)

// A clock that is off by two and a half seconds would fill the log with "2s" and "3s".
func TestVaryingFaultIsLoggedOnce(t *testing.T) {
	var log apitest.Log
	n, err := openAlone(t, Config{Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"is 2s behind", "is 3s behind", "is 2s behind", "is 3s behind"} {
		n.setVaryingFault(faults.Clock, text)
		same(t, "on the board", n.cluster.Faults().Text(faults.Clock), text)
	}
	n.setVaryingFault(faults.Clock, "")
	if n := strings.Count(log.String(), "fault=clock"); n != 2 { // its begin and its end
		t.Errorf("%d lines:\n%s", n, log.String())
	}
}

func TestEmptyDirectoryForEnvoyIsAFault(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n, err := openAlone(t, Config{EnvoyConfig: dir})
	if err != nil {
		t.Fatal(err)
	}
	n.policyTimer.stop()
	n.reloadPolicyFiles(false)
	same(t, "empty", n.cluster.Faults().Text(faults.Policy), "has no rules for Envoy, so it allows every call. Add a file to "+dir)
	mountConfigMap(t, dir, "a")
	n.reloadPolicyFiles(false)
	same(t, "with a file", n.cluster.Faults().Text(faults.Policy), "")
}
