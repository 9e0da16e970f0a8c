package system

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

// promtool runs promtool, which must succeed.
func promtool(t *testing.T, input string, args ...string) {
	t.Helper()
	cmd := exec.Command("promtool", args...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// prometheus is a server that scrapes a fleet.
type prometheus struct {
	t       *testing.T
	address string
}

// chartJob is the job of the chart's release weir in the namespace shop.
const chartJob = "weir.shop"

// startPrometheus runs Prometheus with the example configuration, including its lines for protected
// nodes, but with other addresses and shorter intervals. It scrapes the nodes a second time, as chartJob.
func startPrometheus(t *testing.T, p *nodetest.Credentials, f *fleet) *prometheus {
	t.Helper()
	config := nodetest.ReadFile(t, docs+"prometheus.yaml")
	for _, edit := range [][2]string{
		{"scrape_interval: 15s", "scrape_interval: 1s"},
		{"evaluation_interval: 15s", "evaluation_interval: 1s"},
		{`"127.0.0.1:8081", "127.0.0.1:8091", "127.0.0.1:8101"`, fmt.Sprintf("%q, %q, %q", f.Net.At(1, 8081), f.Net.At(2, 8081), f.Net.At(3, 8081))},
		{"# authorization: ", "authorization: "},
		{"# scheme: ", "scheme: "},
		{"# tls_config: ", "tls_config: "},
		{"weir.example", "weir.test"},
	} {
		if strings.Count(config, edit[0]) != 1 {
			t.Fatalf("prometheus.yaml must contain once: %s", edit[0])
		}
		config = strings.Replace(config, edit[0], edit[1], 1)
	}
	_, job, _ := strings.Cut(config, "scrape_configs:\n")
	config += strings.Replace(job, "job_name: weir", "job_name: "+chartJob, 1)
	p.Write("prometheus.yaml", []byte(config))
	p.Write("metrics.token", []byte(nodetest.MetricsToken))
	p.Write("ca.pem", p.CA.PEM())
	p.Write("alerts.yaml", regexp.MustCompile(`(?m)^ +for: .*\n`).ReplaceAll([]byte(nodetest.ReadFile(t, docs+"alerts.yaml")), nil))

	s := &prometheus{t: t, address: f.Net.At(9, 9090)}
	beside(t, exec.Command("prometheus", "--config.file", p.Path("prometheus.yaml"), "--storage.tsdb.path", t.TempDir(), "--web.listen-address", s.address, "--log.level", "warn"))
	eventually(t, "prometheus is ready", func() bool {
		status, _ := nodetest.Get(t, "http://"+s.address+"/-/ready")
		return status == http.StatusOK
	})
	return s
}

// dataOf returns the data in an answer of the API.
func dataOf[T any](s *prometheus, path string) T {
	s.t.Helper()
	status, body := nodetest.Get(s.t, "http://"+s.address+"/api/v1/"+path)
	var answer struct{ Data T }
	if err := json.Unmarshal([]byte(body), &answer); err != nil || status != http.StatusOK {
		s.t.Fatalf("%s: %d %s", path, status, body)
	}
	return answer.Data
}

// query returns the labels of each series that matches an expression.
func (s *prometheus) query(expression string) (series []map[string]string) {
	s.t.Helper()
	type result struct {
		Result []struct{ Metric map[string]string }
	}
	for _, r := range dataOf[result](s, "query?query="+url.QueryEscape(expression)).Result {
		series = append(series, r.Metric)
	}
	return series
}

func (s *prometheus) has(expression string) {
	s.t.Helper()
	eventually(s.t, "there is data for "+expression, func() bool { return len(s.query(expression)) > 0 })
}

// panel is the part of a dashboard's panel that tests need.
type panel struct {
	Title   string
	Targets []struct{ Expr, LegendFormat string }
}

func readPanels(t *testing.T) []panel {
	t.Helper()
	var dashboard struct{ Panels []panel }
	if err := json.Unmarshal([]byte(nodetest.ReadFile(t, docs+"grafana.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	return dashboard.Panels
}

// dashboardVariables fills in a query as Grafana does.
var dashboardVariables = strings.NewReplacer("$job", chartJob, "$instance", ".*", "$__rate_interval", "1m", "$__range", "1h")

// lines returns the current value of each line of a panel, by its legend.
func (s *prometheus) lines(p panel) map[string]string {
	s.t.Helper()
	type result struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any // time and value
		}
	}
	lines := map[string]string{}
	for _, target := range p.Targets {
		for _, r := range dataOf[result](s, "query?query="+url.QueryEscape(dashboardVariables.Replace(target.Expr))).Result {
			legend := target.LegendFormat
			for label, value := range r.Metric {
				legend = strings.ReplaceAll(legend, "{{"+label+"}}", value)
			}
			lines[legend] = fmt.Sprint(r.Value[1])
		}
	}
	return lines
}

// shows waits until a panel has exactly these lines.
func (s *prometheus) shows(p panel, want map[string]string) {
	s.t.Helper()
	var got map[string]string
	defer func() {
		if s.t.Failed() {
			s.t.Logf("%s shows %v", p.Title, got)
		}
	}()
	eventually(s.t, fmt.Sprint(p.Title, " shows ", want), func() bool {
		got = s.lines(p)
		return maps.Equal(got, want)
	})
}

// sendInvalidRequests sends a request that lacks a param, and two with a wrong token.
func sendInvalidRequests(t *testing.T, f *fleet) {
	t.Helper()
	send := func(path string, want int) {
		body := strings.NewReader(`{"route":"GET /items/:id","caller":{"account":"1"}}`)
		if status, text := nodetest.ReadAnswer(f.Send(http.MethodPost, f.Net.At(1, 8080)+path, body)); status != want {
			t.Fatalf("%s: got %d %s, want %d", path, status, text, want)
		}
	}
	send("/v1/decide", http.StatusBadRequest)
	token := f.Token
	f.Token = "outdated"
	send("/v1/decide", http.StatusUnauthorized)
	send("/v1/forward-auth", http.StatusUnauthorized)
	f.Token = token
}

// endWait sends the last try of a request that has waited for a slot.
func endWait(f *fleet) {
	const lastTry = `{"buckets":["jobs"],"caller":{"account":"1"},"place":"000000000000000100000000","waited":1}`
	nodetest.ReadAnswer(f.Send(http.MethodPost, f.Net.At(1, 8080)+"/v1/decide", strings.NewReader(lastTry)))
}

// All queries of the dashboard and the rules must return data.
func TestPrometheusAlertsWhenANodeDies(t *testing.T) {
	needs(t, "prometheus", "promtool")
	t.Parallel()
	p := nodetest.NewCredentials(t)
	p.Write("shop.yaml", []byte("domain: shop\ndescriptors: [{key: user, rate_limit: {unlimited: true}}]"))
	p.Write("policy.yaml", []byte(strings.Replace(systemtest.FleetRules, "buckets: {", "buckets: {jobs: {limit: 1, hold: 1h, wait: 1m}, ", 1)))
	f := protectedFleet(p, 3, true, "--forward-auth", "--envoy", "127.0.0.1:0", "--envoy-config", p.Path("shop.yaml"),
		"--policy", p.Path("policy.yaml"))
	f.AwaitAgreement(3, 1, 2, 3)
	f.Spend(0, 10, 1)
	sendInvalidRequests(t, f)
	status, scraped := f.Get(f.Net.At(1, 8081) + "/metrics")
	if status != http.StatusOK {
		t.Fatalf("/metrics: %d %s", status, scraped)
	}
	promtool(t, scraped, "check", "metrics")

	s := startPrometheus(t, p, f)
	expressions := 0
	var faults panel
	for _, p := range readPanels(t) {
		if p.Title == "Faults" {
			faults = p
			continue
		}
		for _, target := range p.Targets {
			expression := dashboardVariables.Replace(target.Expr)
			eventually(t, "there is data for "+expression, func() bool {
				f.Each(0, 1, false, func(int, nodetest.Decision) {}) // some panels are empty without traffic
				endWait(f)
				return len(s.query(expression)) > 0
			})
			expressions++
		}
	}
	type rules struct {
		Groups []struct {
			Rules []struct{ Name, Query, Health, LastError string }
		}
	}
	for _, group := range dataOf[rules](s, "rules").Groups {
		for _, rule := range group.Rules {
			if rule.Health != "ok" {
				t.Errorf("%s: %s %s", rule.Name, rule.Health, rule.LastError)
			}
			for _, selector := range regexp.MustCompile(`\b(up|job_bucket:[\w:]+|weir_\w+)({.*?})?`).FindAllString(rule.Query, -1) {
				if strings.HasPrefix(selector, "job_bucket:") {
					continue // recorded, and mostly empty while all is well
				}
				s.has(selector)
				expressions++
			}
		}
	}
	if expressions < 40 {
		t.Errorf("only %d expressions were found", expressions)
	}

	firing := func() (alerts []string) {
		for _, alert := range s.query(`ALERTS{alertname=~"WeirNodeIsDown|WeirMemberFailed", alertstate="firing", job="weir"}`) {
			alerts = append(alerts, alert["alertname"]+" "+alert["instance"])
		}
		return alerts
	}
	eventually(t, "no node is missing", func() bool { return len(firing()) == 0 })
	s.shows(faults, nil)
	f.Kill(3)
	eventually(t, "Prometheus alerts", func() bool {
		return strings.Join(firing(), ", ") == "WeirMemberFailed , WeirNodeIsDown "+f.Net.At(3, 8081)
	})
	s.shows(faults, map[string]string{"down": "1", "failed": "1"})
	f.Kill(2)
	eventually(t, "the dashboard shows only the faults that exist", func() bool {
		lines := s.lines(faults)
		return lines["alone"] == "1" && lines["webhook"] == ""
	})
	f.Kill(1)
	s.shows(faults, map[string]string{"down": "3"})
}

func TestAlertOfAPIServersFiresAndEnds(t *testing.T) {
	needs(t, "promtool")
	t.Parallel()
	alert := nodetest.Block(t, docs+"failures.md", "alert")
	rules := tempFile(t, "rules.yaml", "groups:\n- name: api\n  rules:\n  "+strings.ReplaceAll(alert, "\n", "\n  "))
	promtool(t, "", "test", "rules", tempFile(t, "test.yaml", "rule_files: ["+rules+`]
tests:
- interval: 1m
  input_series: [{series: 'weir_client_unanswered_total{instance="api"}', values: 0x5 7x15}]
  alert_rule_test:
  - {eval_time: 5m, alertname: WeirClientsUnanswered}
  - {eval_time: 7m, alertname: WeirClientsUnanswered, exp_alerts: [{exp_labels: {instance: api}, exp_annotations: {summary: api gets no answers from weir}}]}
  - {eval_time: 15m, alertname: WeirClientsUnanswered}
`))
}
