package deploy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/kustomize/api/resource"
)

func TestChartIsConsistent(t *testing.T) {
	for _, file := range variants(t) {
		if _, err := helm(t, "lint", "--strict", "helm", "--set=image.tag=1", "-f", file); err != nil {
			t.Error(err)
		}
		m := decode(t, template(t, "-f", file))
		m.checkSelectors(t)
		m.checkPorts(t)
		m.checkSeeds(t)
	}
}

// The chart is the source of truth. The files for Kustomize must describe the same nodes.
func TestKustomizeAgreesWithChart(t *testing.T) {
	flags := map[bool][]string{true: {"-f", testdata + "tls.yaml"}}
	for _, all := range []bool{false, true} {
		want := decode(t, template(t, flags[all]...)).essence(t)
		got := render(t, copyFolder(t, all)).essence(t)
		if got != want {
			t.Errorf("Kustomize has\n%s\nbut the chart has\n%s", got, want)
		}
	}
}

// onlyInChart matches the labels that tell releases apart.
var onlyInChart = regexp.MustCompile(`"app.kubernetes.io/(component|instance)":"\w+",`)

// essence returns the nodes in JSON, without order, defaults, and the settings for releases and the admin Service.
func (m *manifest) essence(t *testing.T) string {
	node := m.node()
	node.ImagePullPolicy = ""
	node.Env = slices.DeleteFunc(node.Env, func(v core.EnvVar) bool { return v.Name == "WEIR_CLUSTER" || v.Name == "WEIR_ADMIN_HOST" })
	slices.SortFunc(node.Env, func(a, b core.EnvVar) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(node.VolumeMounts, func(a, b core.VolumeMount) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(m.set.Spec.Template.Spec.Volumes, func(a, b core.Volume) int { return cmp.Compare(a.Name, b.Name) })
	for _, probe := range []*core.Probe{node.StartupProbe, node.LivenessProbe, node.ReadinessProbe} {
		probe.TimeoutSeconds = cmp.Or(probe.TimeoutSeconds, 1)
		probe.HTTPGet.Scheme = cmp.Or(probe.HTTPGet.Scheme, core.URISchemeHTTP)
	}
	m.set.Spec.VolumeClaimTemplates[0].APIVersion = ""
	m.set.Spec.VolumeClaimTemplates[0].Kind = ""
	data, err := json.Marshal([]any{m.set.Spec, m.budget.Spec, m.services["weir-nodes"].Spec, m.network.Spec.Egress, m.config.Data})
	if err != nil {
		t.Fatal(err)
	}
	return onlyInChart.ReplaceAllString(string(data), "")
}

func TestChartRefusesValuesWithoutEffect(t *testing.T) {
	for values, want := range map[string]string{
		"replica=3":                           "replica",
		"image.tag=":                          "set image.tag",
		"existingSecret=":                     "Set existingSecret to the Secret that is in use, which is weir if",
		"webhook.url=billing":                 "webhook",
		"admin.from[0].podselector.a=b":       "podselector",
		"monitoring.rules=true":               "needs monitoring.podMonitor",
		"tls.existingSecret=mine":             "needs tls.enabled",
		"envoy.limits.shop=x":                 "name your gateways",
		"envoyGateway.enabled=true":           "set envoyGateway.gateway",
		"istio.enabled=true,tls.enabled=true": "without TLS",
		"envoyGateway.enabled=true,envoyGateway.gateway=g,networkPolicy.enabled=false": "needs networkPolicy.enabled",
	} {
		_, err := helm(t, "template", "weir", "helm", "--set=image.tag=1,"+values)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", values, err, want)
		}
	}
}

func TestChartSizesNodes(t *testing.T) {
	for values, want := range map[string]string{
		"size.customers=0":                  "1Gi 900MiB 1Gi",
		"size.customers=900000":             "2144Mi 1884MiB 2Gi",
		"size.customers=1000000":            "2354Mi 2068MiB 2Gi",
		"size.buckets=11400000":             "2Gi 1800MiB 2Gi",
		"size.memoryMiB=512,size.diskGiB=5": "512Mi 450MiB 5Gi",
	} {
		m := decode(t, template(t, "--set", values))
		disk := m.set.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests.Storage()
		if got := fmt.Sprint(m.node().Resources.Limits.Memory(), " ", m.setting("GOMEMLIMIT"), " ", disk); got != want {
			t.Errorf("%s: got %s, want %s", values, got, want)
		}
	}
}

func TestOwnVariableReplacesThatOfTheChart(t *testing.T) {
	for _, name := range []string{"WEIR_NAME", "WEIR_ADVERTISE", "WEIR_AVAILABILITY_ZONE", "WEIR_WEBHOOK", "GOMEMLIMIT"} {
		var values []string
		for _, v := range decode(t, template(t, "--set", "webhook.existingSecret=slack,env."+name+"=own")).node().Env {
			if v.Name == name {
				values = append(values, v.Value)
			}
		}
		if got := fmt.Sprintf("%q", values); got != `["own"]` {
			t.Errorf("%s has the values %s, want only its own", name, got)
		}
	}
}

func TestWebhookOpensEgress(t *testing.T) {
	const port = `{"ports":[{"protocol":"TCP","port":%d}]}`
	const namespace = `,{"to":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":%q}}}]}`
	for values, want := range map[string]string{
		"webhook.url=https://hooks.example.com/a:1":         fmt.Sprintf(port, 443),
		"webhook.url=http://u:p@192.0.2.1:8000/":            fmt.Sprintf(port, 8000),
		"webhook.url=http://billing/weir":                   fmt.Sprintf(port+namespace, 80, "shop"),
		"webhook.url=http://billing.pay.svc.cluster.local/": fmt.Sprintf(port+namespace, 80, "pay"),
		"webhook.existingSecret=slack":                      fmt.Sprintf(port, 443),
	} {
		added := decode(t, template(t, "--set", values)).network.Spec.Egress[3:]
		if got, _ := json.Marshal(added); string(got) != "["+want+"]" {
			t.Errorf("%s: got %s, want %s", values, got, want)
		}
	}
}

// Envoy Gateway calls without a token, so the API port must not be open to the whole namespace.
func TestEnvoyGatewayNarrowsTheAPIPort(t *testing.T) {
	m := decode(t, template(t, "--set", "envoyGateway.enabled=true,envoyGateway.gateway=public"))
	var got []string
	for _, peer := range m.network.Spec.Ingress[0].From {
		labels := peer.PodSelector.MatchLabels
		got = append(got, labels["app.kubernetes.io/component"]+labels["gateway.envoyproxy.io/owning-gateway-name"])
	}
	if !slices.Equal(got, []string{"test", "public"}) || m.setting("WEIR_FORWARD_AUTH_NO_TOKEN") != "true" {
		t.Errorf("port 8080 is open to %q, with the settings %v", got, m.node().Env)
	}
}

func TestAlertsSelectTheirRelease(t *testing.T) {
	objects := template(t, "-f", testdata+"gateways.yaml")
	data, err := objects[slices.IndexFunc(objects, func(o *resource.Resource) bool { return o.GetKind() == "PrometheusRule" })].AsYAML()
	if err != nil {
		t.Fatal(err)
	}
	var rule struct{ Spec json.RawMessage }
	if err := yaml.Unmarshal(data, &rule); err != nil {
		t.Fatal(err)
	}
	for _, expr := range regexp.MustCompile(`"expr":"(\\.|[^"])*"`).FindAllString(string(rule.Spec), -1) {
		metrics := regexp.MustCompile(`\b(weir_\w+|up\b)`).FindAllString(expr, -1)
		if strings.Count(expr, `{job=\"weir.shop\"`) != len(metrics) {
			t.Errorf("a metric in %s selects other jobs", expr)
		}
	}
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip(err)
	}
	check := exec.Command("promtool", "check", "rules", "/dev/stdin")
	check.Stdin = bytes.NewReader(rule.Spec)
	if out, err := check.CombinedOutput(); err != nil || bytes.Contains(out, []byte(" 0 rules")) {
		t.Errorf("%v\n%s", err, out)
	}
}
