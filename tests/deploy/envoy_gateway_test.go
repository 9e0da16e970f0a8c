package deploy

import (
	"net/http"
	"strings"
	"testing"
)

// securityPolicy holds the fields of Envoy Gateway's SecurityPolicy that the tests translate.
type securityPolicy struct {
	Spec struct {
		ExtAuth struct {
			HeadersToExtAuth []string
			StatusOnError    int
			HTTP             struct {
				Path            string
				BackendSettings struct {
					LoadBalancer struct{ Type string }
					Retry        *struct {
						NumRetries int
						RetryOn    struct{ Triggers []string }
					}
				}
			}
		}
	}
}

// envoyGatewaySettings translates the chart's SecurityPolicy. It leaves out the passive health check, which could hide
// missing retries.
func envoyGatewaySettings(t *testing.T, text string, nodes ...string) *envoySettings {
	t.Helper()
	auth := find[securityPolicy](t, template(t, publicGateway, values(t, text)), "SecurityPolicy", "weir.shop").Spec.ExtAuth
	s := newEnvoySettings(nodes...)
	s.filter["allowed_headers"] = headerPatterns(auth.HeadersToExtAuth)
	s.service["path_prefix"] = auth.HTTP.Path
	if auth.StatusOnError != 0 {
		s.filter["status_on_error"] = object{"code": auth.StatusOnError}
	}
	backend := auth.HTTP.BackendSettings
	s.cluster["lb_policy"] = map[string]string{"": "LEAST_REQUEST", "RoundRobin": "ROUND_ROBIN"}[backend.LoadBalancer.Type]
	if backend.Retry != nil {
		s.service["retry_policy"] = object{
			"num_retries":    backend.Retry.NumRetries,
			"retry_on":       strings.Join(backend.Retry.RetryOn.Triggers, ","),
			"retry_back_off": object{"base_interval": "0.001s", "max_interval": "60s"},
		}
	}
	return s
}

const fifteenRequests = `
version: 1
buckets:
  orders: {limit: 15, rolling: 24h}
routes:
  "*": [orders]
`

func TestEnvoyGatewayAvoidsDeadAddress(t *testing.T) {
	g := startNode(t, fifteenRequests)
	g.startEnvoy(envoyGatewaySettings(t, "", g.deadAddress(), g.node))
	statuses := map[int]int{}
	for range 20 {
		status, _ := g.get("/orders", nil)
		statuses[status]++
	}
	sameYAML(t, "statuses", statuses, `{"200": 15, "429": 5}`)
}

func TestEnvoyGatewayAnswers503IfNoNodeDoes(t *testing.T) {
	g := startNode(t, fifteenRequests)
	g.startEnvoy(envoyGatewaySettings(t, example(t, "statusOnError: 503"), g.deadAddress(), g.deadAddress()))
	status, _ := g.get("/orders", nil)
	sameYAML(t, "status", status, "503")
}

// With clientIPDetection.customHeader, Envoy passes on the client's X-Forwarded-For without appending to it.
func TestManualStopsForgedAddressesBehindCustomHeader(t *testing.T) {
	const detection = `original_ip_detection_extensions: [{name: header, typed_config: {header_name: cf-connecting-ip, ` +
		`"@type": type.googleapis.com/envoy.extensions.http.original_ip_detection.custom_header.v3.CustomHeaderConfig}}]`
	for name, c := range map[string]struct{ values, policy, want string }{
		"defaults": {"", "", "[200, 200]"},
		"manual":   {example(t, "headers: [cf-connecting-ip]"), example(t, "client_ip:"), "[200, 429]"},
	} {
		t.Run(name, func(t *testing.T) {
			g := startNode(t, "version: 1\n"+example(t, "weir-probe")+c.policy)
			s := envoyGatewaySettings(t, c.values, g.node)
			s.clientIP = detection
			g.startEnvoy(s)
			var statuses []int
			for _, forged := range []string{"192.0.2.1", "192.0.2.2"} {
				status, _ := g.get("/weir-probe", http.Header{"Cf-Connecting-Ip": {"198.51.100.7"}, "X-Forwarded-For": {forged}})
				statuses = append(statuses, status)
			}
			sameYAML(t, "statuses", statuses, c.want)
		})
	}
}
