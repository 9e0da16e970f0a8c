package manual

import (
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"weir/internal/faults"
	"weir/tests/kit/nodetest"
)

// The tests themselves need promtool, see tests/system/prometheus_test.go.
func TestEveryAlertHasATestInWhichItFiresAndEnds(t *testing.T) {
	var tested struct {
		Tests []struct {
			Moments []struct {
				Firing []struct{ Labels string } `yaml:"exp_samples"`
			} `yaml:"promql_expr_test"`
		}
	}
	if err := yaml.Unmarshal([]byte(nodetest.ReadFile(t, "../system/testdata/alerts_test.yaml")), &tested); err != nil {
		t.Fatal(err)
	}
	ends := make(map[string]bool)
	for _, test := range tested.Tests {
		fires := make(map[string]bool)
		for _, moment := range test.Moments {
			now := make(map[string]bool)
			for _, alert := range moment.Firing {
				name, _, _ := strings.Cut(strings.TrimPrefix(alert.Labels, `{alertname="`), `"`)
				now[name] = true
			}
			for name := range fires {
				ends[name] = ends[name] || !now[name]
			}
			for name := range now {
				fires[name] = true
			}
		}
	}
	rules := nodetest.ReadFile(t, docs+"alerts.yaml")
	alerts := regexp.MustCompile(`(?m)^ +- alert: (\w+)$`).FindAllStringSubmatch(rules, -1)
	for _, alert := range alerts {
		if !ends[alert[1]] {
			t.Errorf("alerts_test.yaml has no test in which %s fires and then ends", alert[1])
		}
	}
	if len(alerts) < 20 {
		t.Errorf("only %d alerts were found", len(alerts))
	}
	for _, kind := range faults.Own() {
		if !strings.Contains(rules, `expr: weir_fault{kind="`+string(kind)+`"} == 1`) {
			t.Errorf("no alert lasts as long as the fault %s", kind)
		}
	}
}
