package deploy

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestAlertFiresWhileBackupsFail(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip(err)
	}
	objects := template(t, withBackups, "--set=monitoring.podMonitor=true,monitoring.rules=true")
	dir := t.TempDir()
	for name, data := range map[string][]byte{
		"rules.json": find[struct{ Spec json.RawMessage }](t, objects, "PrometheusRule", "weir").Spec,
		"test.yaml":  readFile(t, testdata+"alerts/backup.yaml"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("promtool", "test", "rules", filepath.Join(dir, "test.yaml")).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
