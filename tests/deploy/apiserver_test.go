package deploy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// kubernetes is an API server with the controllers that create pods. Its machines are only
// records, so no container runs.
type kubernetes struct{ *workspace }

// startKubernetes starts the programs that scripts/tools installs.
func startKubernetes(t *testing.T) *kubernetes {
	t.Helper()
	for _, program := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	k := &kubernetes{&workspace{t: t, dir: t.TempDir()}}
	store, server := k.address(), k.address()
	_, port, _ := net.SplitHostPort(server)
	config := k.write("config", fmt.Sprintf(`{
		apiVersion: v1, kind: Config, current-context: test,
		clusters: [{name: test, cluster: {server: "https://%s", insecure-skip-tls-verify: true}}],
		users: [{name: test, user: {token: test}}],
		contexts: [{name: test, context: {cluster: test, user: test, namespace: weir}}]}`, server))
	k.env = append(os.Environ(), "KUBECONFIG="+config, "HOME="+k.dir)
	key := k.newKey()

	k.start("etcd", "--data-dir", filepath.Join(k.dir, "etcd"), "--unsafe-no-fsync", "--log-level", "error",
		"--listen-client-urls", "http://"+store, "--advertise-client-urls", "http://"+store, "--listen-peer-urls", "http://"+k.address())
	k.start("kube-apiserver", "--etcd-servers", "http://"+store, "--bind-address", "127.0.0.1", "--secure-port", port,
		"--cert-dir", k.dir, "--service-cluster-ip-range", "10.0.0.0/24", "--authorization-mode", "AlwaysAllow",
		"--disable-admission-plugins", "TaintNodesByCondition",
		"--feature-gates", "PodTopologyLabelsAdmission=true", // the default from 1.35 on
		"--token-auth-file", k.write("tokens.csv", "test,test,test,system:masters\n"),
		"--service-account-issuer", "https://test", "--service-account-key-file", key, "--service-account-signing-key-file", key)
	k.eventually("the API server is ready", func() bool {
		return k.command("kubectl", "get", "--raw", "/readyz").Run() == nil
	})
	k.start("kube-controller-manager", "--kubeconfig", config, "--leader-elect=false", "--secure-port", "0",
		"--controllers", "statefulset,serviceaccount")
	k.start("kube-scheduler", "--secure-port", "0", "--config", k.write("scheduler", fmt.Sprintf(`
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection: {kubeconfig: %q}
leaderElection: {leaderElect: false}
profiles: [{plugins: {multiPoint: {disabled: [{name: VolumeBinding}, {name: VolumeZone}]}}}]`, config)))
	return k
}

// newKey writes a key that signs tokens of service accounts.
func (k *kubernetes) newKey() string {
	k.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		k.t.Fatal(err)
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		k.t.Fatal(err)
	}
	return k.write("accounts.key", string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})))
}

// addKinds adds the kinds of an operator, from files in a module.
func (k *kubernetes) addKinds(module string, files ...string) {
	k.t.Helper()
	dir := k.download(module)
	for _, file := range files {
		k.run("kubectl create -f " + filepath.Join(dir, file))
	}
}

// download returns the directory of a module.
func (k *kubernetes) download(module string) string {
	k.t.Helper()
	download := exec.Command("go", "mod", "download", "-json", module)
	download.Dir = k.dir // outside this module, which does not need it
	out, err := download.Output()
	var m struct{ Dir string }
	if err != nil || json.Unmarshal(out, &m) != nil {
		k.t.Fatalf("%s: %v\n%s", module, err, out)
	}
	return m.Dir
}

// commandsIn returns the commands in the first comment of a file.
func commandsIn(t *testing.T, file string) (commands string) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("kubernetes", file))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		if command, ok := strings.CutPrefix(line, "#   "); ok {
			commands += command
		}
	}
	return commands
}

// A real API server accepts everything that kubectl sends, and the controllers create pods under the
// strictest security standard.
func TestAPIServerAcceptsManifests(t *testing.T) {
	k := startKubernetes(t)
	folder, err := filepath.Abs("kubernetes")
	if err != nil {
		t.Fatal(err)
	}
	k.run("kubectl create namespace weir && kubectl label namespace weir pod-security.kubernetes.io/enforce=restricted")
	k.run("kubectl apply -k " + copyFolder(t, false)) // installations may have begun without --server-side
	k.eventually("there are three pods", func() bool {
		return k.run("kubectl get pods -o name") == "pod/weir-0\npod/weir-1\npod/weir-2\n"
	})
	const volumes = "persistentvolumeclaim/state-weir-0\npersistentvolumeclaim/state-weir-1\npersistentvolumeclaim/state-weir-2\n"
	if out := k.run("kubectl get persistentvolumeclaims -o name"); out != volumes {
		t.Errorf("there are the volumes\n%s", out)
	}

	k.checkDrain()
	k.checkZone()

	k.addKinds("github.com/prometheus-operator/prometheus-operator@v0.85.0",
		"example/prometheus-operator-crd/monitoring.coreos.com_podmonitors.yaml",
		"example/prometheus-operator-crd/monitoring.coreos.com_prometheusrules.yaml")
	k.addKinds("github.com/cert-manager/cert-manager@v1.19.0",
		"deploy/crds/cert-manager.io_certificates.yaml", "deploy/crds/cert-manager.io_issuers.yaml")
	k.run("cd " + folder + "\n" + commandsIn(t, "monitoring.yaml"))
	dir := copyFolder(t, true)
	apply := "kubectl apply --server-side -k " + dir
	k.run(apply + " --force-conflicts && " + apply)
	k.expect("certificate/weir", "{.spec.uris[0]}", "weir:weir")
	k.expect("statefulset/weir", "{.spec.replicas} {.metadata.generation}", "3 2")
	k.expect("service/weir", "{.spec.ports[*].port}", "8082 8080")
	k.expect("podmonitor/weir", "{.spec.podMetricsEndpoints[0]['scheme','relabelings']}", `https [{"action":"labeldrop","regex":"endpoint"}]`)

	k.run("kubectl scale statefulset/weir --replicas=5")
	if out := k.run("! " + apply + " 2>&1"); !strings.Contains(out, ".spec.replicas") {
		t.Errorf("no conflict about the replicas in\n%s", out)
	}
	k.expect("statefulset/weir", "{.spec.replicas}", "5")
	k.run("sed -i 's/replicas: 3/replicas: 5/' " + dir + "/weir.yaml && " + apply)
	k.run("kubectl scale statefulset/weir --replicas=0 && " + apply) // no conflict, as kustomization.yaml says
	k.expect("statefulset/weir", "{.spec.replicas}", "5")

	k.checkSidecar()

	t.Run("chart", func(t *testing.T) { checkChart(&kubernetes{&workspace{t: t, dir: k.dir, env: k.env}}) })
}

// get returns fields of objects.
func (k *kubernetes) get(objects, path string) string {
	k.t.Helper()
	return k.run(fmt.Sprintf("kubectl get --ignore-not-found %s -o jsonpath=%q", objects, path))
}

func (k *kubernetes) expect(objects, path, want string) {
	k.t.Helper()
	if got := k.get(objects, path); got != want {
		k.t.Errorf("%s of %s is %s, want %s", path, objects, got, want)
	}
}

// checkDrain drains one of three machines. Its pod must not join another pod.
func (k *kubernetes) checkDrain() {
	for i := range 3 {
		k.run("kubectl create -f " + k.write("machine", fmt.Sprintf(`
apiVersion: v1
kind: Node
metadata: {name: m%d, labels: {kubernetes.io/hostname: m%[1]d, topology.kubernetes.io/zone: zone-m%[1]d}}
status: {capacity: {cpu: "8", memory: 8Gi, pods: "8"}}`, i)))
		k.eventually("the new machine has a pod", func() bool { return len(strings.Fields(k.get("pods", "{..nodeName}"))) > i })
	}
	k.run("kubectl taint node " + k.get("pod/weir-0", "{..nodeName}") + " node.kubernetes.io/unschedulable:NoSchedule")
	k.run("kubectl delete --force pod/weir-0")
	k.eventually("the scheduler has seen the new pod", func() bool { return k.get("pod/weir-0", "{.status.conditions}") != "" })
	if machines := strings.Fields(k.get("pods", "{..nodeName}")); len(slices.Compact(slices.Sorted(slices.Values(machines)))) != len(machines) {
		k.t.Errorf("after a drain the pods are on %v", machines)
	}
}

// checkZone checks that a pod gets the zone of its machine in the label that WEIR_AVAILABILITY_ZONE names.
// It replaces a pod first, because the API server may not have known the machine when that one was bound.
func (k *kubernetes) checkZone() {
	k.expect("pod/weir-1", "{..env[?(@.name=='WEIR_AVAILABILITY_ZONE')]..fieldPath}", "metadata.labels['topology.kubernetes.io/zone']")
	machine := k.get("pod/weir-1", "{..nodeName}")
	k.run("kubectl delete --force pod/weir-1")
	pod := "pods --field-selector spec.nodeName=" + machine
	k.eventually("the machine has a pod again", func() bool { return k.get(pod, "{..nodeName}") != "" })
	k.expect(pod, `{..labels.topology\.kubernetes\.io/zone}`, "zone-"+machine)
}

// checkSidecar offers the API server a pod with the sidecar of the manual.
func (k *kubernetes) checkSidecar() {
	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: app, namespace: default}\nspec:\n  containers: [{name: app, image: app}]\n"
	_, sidecar, _ := strings.Cut(string(readFile(k.t, "../kubernetes.md")), "```yaml sidecar\n")
	sidecar, _, _ = strings.Cut(sidecar, "```")
	sidecar = "  " + strings.ReplaceAll(sidecar, "\n", "\n  ")
	create := "kubectl create --dry-run=server --warnings-as-errors -n default -f " + k.write("sidecar.yaml", pod+sidecar)
	if out := k.run(create + " -o 'jsonpath={.spec.initContainers[0].restartPolicy}'"); out != "Always" {
		k.t.Errorf("the sidecar's restartPolicy is %q", out)
	}
}
