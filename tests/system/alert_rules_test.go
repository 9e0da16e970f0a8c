package system

import (
	"testing"

	"weir/tests/kit/effort"
)

func TestAlertRulesFireInTheirTests(t *testing.T) {
	effort.Gate(t)
	needs(t, "promtool")
	t.Parallel()
	promtool(t, "", "check", "config", docs+"prometheus.yaml")
	promtool(t, "", "check", "rules", docs+"alerts.yaml")
	promtool(t, "", "test", "rules", "testdata/alerts_test.yaml")
}

func TestAlertRulesHoldOverHours(t *testing.T) {
	effort.Repetition(t)
	needs(t, "promtool")
	t.Parallel()
	promtool(t, "", "test", "rules", "testdata/alerts_long_test.yaml")
}
