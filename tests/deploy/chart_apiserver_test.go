package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// checkChart installs the packaged chart. The kinds of Prometheus and cert-manager must exist.
func checkChart(k *kubernetes) {
	if _, err := exec.LookPath("helm"); err != nil {
		k.t.Skip(err)
	}
	here, err := filepath.Abs(".")
	if err != nil {
		k.t.Fatal(err)
	}
	k.run(here + "/../../scripts/lib/pack-chart . 0.4-25-g5402a86")
	k.run("kubectl create namespace shop && kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted pod-security.kubernetes.io/warn=restricted")
	k.run("kubectl create namespace gateways && kubectl config set-context --current --namespace shop")
	values := " weir-chart.tgz --set image.repository=weir --set-file policy=" + here + "/kubernetes/policy.yaml "

	const gateway = "github.com/envoyproxy/gateway@v1.6.0" // the oldest that the chart supports
	k.addKinds(gateway, "charts/gateway-helm/crds/generated/gateway.envoyproxy.io_securitypolicies.yaml")
	k.addKind(gateway, "charts/gateway-helm/crds/gatewayapi-crds.yaml", "referencegrants.gateway.networking.k8s.io")
	k.addKind("istio.io/api@v1.28.0", "kubernetes/customresourcedefinitions.gen.yaml", "authorizationpolicies.security.istio.io")
	k.addKind("istio.io/api@v1.28.0", "kubernetes/customresourcedefinitions.gen.yaml", "envoyfilters.networking.istio.io")
	k.addKinds(gateway, "charts/gateway-helm/crds/generated/gateway.envoyproxy.io_backendtrafficpolicies.yaml")
	k.addKinds(gateway, "charts/gateway-helm/crds/generated/gateway.envoyproxy.io_clienttrafficpolicies.yaml")
	k.addKinds("github.com/envoyproxy/gateway@v1.8.0", "charts/gateway-helm/charts/crds/crds/generated/gateway.envoyproxy.io_envoyproxies.yaml") // has mergeType
	const withoutConditions = `kubectl get customresourcedefinitions -o go-template='{{range .items}}{{not .status.conditions}}{{end}}'`
	k.run("while " + withoutConditions + " | grep true; do sleep 0.1; done") // kubectl wait fails on those, instead of waiting
	k.run("kubectl wait --for condition=Established --all customresourcedefinitions")
	for _, file := range []string{"istio-flood.yaml", "envoy-gateway-flood.yaml"} {
		k.run("sed s/istio-system/gateways/ " + here + "/../proxies/" + file + " | kubectl create --dry-run=server --warnings-as-errors -f -")
	}
	for _, file := range variants(k.t) {
		// The longest name that Helm allows, with characters that a Service's name may not have.
		name := "1." + strings.Repeat("x", 51)
		k.run("helm template " + name + values + "--set existingSecret=mine -f " + filepath.Join(here, file) + " | kubectl create --dry-run=server --warnings-as-errors -f -")
	}
	k.checkStatusOnError(values)
	k.checkGatewayWarning(values)
	k.checkNamespaces(values)
	k.checkLifeOfRelease(values)
}

// checkStatusOnError upgrades the kind SecurityPolicy from 1.6, which refuses statusOnError, to 1.8.
func (k *kubernetes) checkStatusOnError(values string) {
	file := k.write("gateway.yaml", example(k.t, "statusOnError: 503"))
	create := "helm template a" + values + "--set existingSecret=mine -f " + file + " | kubectl create --dry-run=server --warnings-as-errors -f -"
	if out := k.run("! " + create); !strings.Contains(out, `unknown field "spec.extAuth.statusOnError"`) {
		k.t.Errorf("Envoy Gateway 1.6 says\n%s", out)
	}
	module := k.download("github.com/envoyproxy/gateway@v1.8.0")
	k.run("kubectl replace -f " + module + "/charts/gateway-helm/charts/crds/crds/generated/gateway.envoyproxy.io_securitypolicies.yaml")
	k.eventually("Envoy Gateway 1.8 accepts statusOnError", func() bool { return k.command("sh", "-ec", create).Run() == nil })
}

// checkLifeOfRelease installs, upgrades, removes and installs again.
func (k *kubernetes) checkLifeOfRelease(values string) {
	install := "helm upgrade --install a" + values
	k.runWithCheck(install)
	k.expect("statefulset/a-weir", "{..image} {..env[?(@.name=='WEIR_JOIN')].value}", "weir:0.4-25-g5402a86 dns+a-weir-nodes:7946")
	k.eventually("there are three pods", func() bool { return k.get("pods", "{..hostname}") == "a-weir-0 a-weir-1 a-weir-2" })
	secret := k.get("secret/a-weir", "{.data}")
	if secret == "" {
		k.t.Fatal("there is no Secret")
	}

	k.refuses("helm template a"+values, "Set existingSecret to the Secret that is in use, which is a-weir if")
	k.runWithCheck(install + "--set existingSecret=a-weir")
	k.expect("secret/a-weir", "{.data}", secret)

	out := k.runWithCheck(install + "--set size.customers=1000000")
	k.expect("statefulset/a-weir", "{..limits.memory} {..requests.storage}", "2354Mi 1Gi")
	if !strings.Contains(out, "ask for volumes of 2Gi") {
		k.t.Errorf("the notes do not say how to grow the volumes:\n%s", out)
	}
	k.refuses(install+"--set replicas=1", "set replicas to 2 first")
	k.checkTLSSwitch(install)
	k.checkRollback(install)
	k.run("helm uninstall a")
	k.runWithCheck(install)
	k.expect("secret/a-weir", "{.data}", secret)

	k.run("kubectl delete secret/a-weir")
	k.refuses(install, "their Secret does not")
}

// runWithCheck runs a command of Helm. No container runs here, so it marks the job that checks the policy as complete.
func (k *kubernetes) runWithCheck(command string) string {
	k.t.Helper()
	now := time.Now().UTC().Format(time.RFC3339)
	status := k.write("complete", `{"status": {"startTime": "`+now+`", "completionTime": "`+now+`", "succeeded": 1,
		"conditions": [{"type": "SuccessCriteriaMet", "status": "True"}, {"type": "Complete", "status": "True"}]}}`)
	return k.run(command + ` --timeout 2m & helm=$!
		until kubectl patch job/a-weir-check --subresource status --type merge --patch-file ` + status + `; do
			kill -0 $helm
			sleep 0.2
		done
		wait $helm`)
}

func (k *kubernetes) refuses(command, want string) {
	k.t.Helper()
	if out := k.run("! " + command + " --timeout 1s 2>&1"); !strings.Contains(out, want) {
		k.t.Errorf("%s says\n%s\nwant %q", command, out, want)
	}
}

// addKind adds one of the kinds in a file of a module.
func (k *kubernetes) addKind(module, file, name string) {
	k.t.Helper()
	data, err := os.ReadFile(filepath.Join(k.download(module), file))
	if err != nil {
		k.t.Fatal(err)
	}
	for document := range strings.SplitSeq(string(data), "\n---\n") {
		if strings.Contains(document, "\n  name: "+name+"\n") {
			k.run("kubectl create -f " + k.write("kind", document))
			return
		}
	}
	k.t.Fatalf("%s has no kind %s", file, name)
}
