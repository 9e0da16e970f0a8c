package deploy

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resource"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// parts are the optional lines of kustomization.yaml.
var parts = regexp.MustCompile(`(?m)^( *)# ?( *- (?:monitoring\.yaml|tls|envoy) |components:)`)

// copyFolder copies the folder kubernetes, and returns the copy. It includes the optional parts if
// all is set.
func copyFolder(t *testing.T, all bool) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("kubernetes")); err != nil {
		t.Fatal(err)
	}
	if !all {
		return dir
	}
	path := filepath.Join(dir, "kustomization.yaml")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if n := len(parts.FindAll(data, -1)); n != 4 {
		t.Fatalf("kustomization.yaml has %d optional lines, want 4", n)
	}
	if err := os.WriteFile(path, parts.ReplaceAll(data, []byte("$1$2")), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// manifest holds the objects that the tests look at.
type manifest struct {
	services map[string]*core.Service
	budget   policy.PodDisruptionBudget
	network  networking.NetworkPolicy
	config   core.ConfigMap
	set      apps.StatefulSet
}

// render returns what "kubectl apply -k" sends to Kubernetes. Every field must exist there.
func render(t *testing.T, dir string) *manifest {
	t.Helper()
	return decode(t, kustomize(t, dir))
}

func kustomize(t *testing.T, dir string) []*resource.Resource {
	t.Helper()
	objects, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
	if err != nil {
		t.Fatal(err)
	}
	return objects.Resources()
}

// decode returns the manifest of a cluster with the name weir.
func decode(t *testing.T, objects []*resource.Resource) *manifest {
	t.Helper()
	m := &manifest{services: map[string]*core.Service{}}
	for _, o := range objects {
		var object any
		switch o.GetKind() {
		case "ConfigMap":
			object = new(core.ConfigMap)
			if o.GetName() == "weir" {
				object = &m.config
			}
		case "Service":
			s := new(core.Service)
			object, m.services[o.GetName()] = s, s
		case "PodDisruptionBudget":
			object = &m.budget
		case "NetworkPolicy":
			object = new(networking.NetworkPolicy)
			if o.GetName() == "weir" {
				object = &m.network
			}
		case "StatefulSet":
			object = &m.set
		default: // of an operator; TestAPIServerAcceptsManifests checks them
			continue
		}
		data, err := o.AsYAML()
		if err != nil {
			t.Fatal(err)
		}
		if err := yaml.UnmarshalStrict(data, object); err != nil {
			t.Errorf("%s: %v", o.GetKind(), err)
		}
	}
	return m
}

// The names by which the objects refer to each other exist.
func TestManifestsAreConsistent(t *testing.T) {
	for what, all := range map[string]bool{"plain": false, "with all parts": true} {
		t.Run(what, func(t *testing.T) {
			m := render(t, copyFolder(t, all))
			m.checkSelectors(t)
			m.checkPorts(t)
			m.checkFiles(t, all)
			m.checkSeeds(t)
			if image := m.node().Image; !regexp.MustCompile(`^registry\.example/weir:v\d`).MatchString(image) {
				t.Errorf("the image is %s, without a version", image)
			}
			memory := m.node().Resources.Limits.Memory().Value()
			if limit := m.setting("GOMEMLIMIT"); memory != 1<<30 || limit != "900MiB" {
				t.Errorf("GOMEMLIMIT is %s, and the container has %d bytes", limit, memory)
			}
		})
	}
}

func (m *manifest) node() *core.Container { return &m.set.Spec.Template.Spec.Containers[0] }

func (m *manifest) setting(name string) string {
	for _, v := range m.node().Env {
		if v.Name == name {
			return v.Value
		}
	}
	return ""
}

func (m *manifest) checkSelectors(t *testing.T) {
	pods := labels.Set(m.set.Spec.Template.Labels)
	selectors := map[string]*meta.LabelSelector{
		"the set": m.set.Spec.Selector, "the budget": m.budget.Spec.Selector, "the network policy": &m.network.Spec.PodSelector,
	}
	for _, c := range m.set.Spec.Template.Spec.TopologySpreadConstraints {
		selectors[c.TopologyKey] = c.LabelSelector
	}
	for name, s := range m.services {
		selectors["service "+name] = &meta.LabelSelector{MatchLabels: s.Spec.Selector}
	}
	for what, selector := range selectors {
		if s, err := meta.LabelSelectorAsSelector(selector); err != nil || s.Empty() || !s.Matches(pods) {
			t.Errorf("%s selects %v (%v), pods have %v", what, s, err, pods)
		}
	}
}

func (m *manifest) checkPorts(t *testing.T) {
	open := map[string]bool{} // in the network policy
	for _, rule := range m.network.Spec.Ingress {
		for _, p := range rule.Ports {
			protocol := core.ProtocolTCP
			if p.Protocol != nil {
				protocol = *p.Protocol
			}
			open[fmt.Sprint(protocol, p.Port)] = true
		}
	}
	pods := map[string]bool{}
	for _, p := range m.node().Ports {
		protocol := cmp.Or(p.Protocol, core.ProtocolTCP)
		pods[fmt.Sprint(protocol, p.Name)] = true
		if port := fmt.Sprint(protocol, p.ContainerPort); !open[port] {
			t.Errorf("the network policy closes port %s", port)
		}
	}
	for name, s := range m.services {
		for _, p := range s.Spec.Ports {
			if port := fmt.Sprint(cmp.Or(p.Protocol, core.ProtocolTCP), p.TargetPort.StrVal); !pods[port] {
				t.Errorf("service %s: pods have no port %s", name, port)
			}
		}
	}
	for _, probe := range []*core.Probe{m.node().StartupProbe, m.node().LivenessProbe, m.node().ReadinessProbe} {
		if port := fmt.Sprint(core.ProtocolTCP, probe.HTTPGet.Port.StrVal); !pods[port] {
			t.Errorf("a probe uses port %s, which pods do not have", port)
		}
	}
}

// Each file in the settings is on a volume.
func (m *manifest) checkFiles(t *testing.T, tls bool) {
	volumes := map[string]bool{}
	for _, v := range m.set.Spec.Template.Spec.Volumes {
		volumes[v.Name] = true
	}
	for _, v := range m.set.Spec.VolumeClaimTemplates {
		volumes[v.Name] = true
	}
	mounted := map[string]bool{}
	for _, v := range m.node().VolumeMounts {
		mounted[v.MountPath] = volumes[v.Name]
	}
	files := 0
	for _, v := range m.node().Env {
		if !filepath.IsAbs(v.Value) {
			continue
		}
		files++
		if !mounted[filepath.Dir(v.Value)] {
			t.Errorf("%s is %s, which is on no volume", v.Name, v.Value)
		}
	}
	if want := map[bool]int{false: 4, true: 8}[tls]; files != want {
		t.Errorf("%d files, want %d", files, want)
	}
	if m.config.Name != "weir" || m.config.Data["policy.yaml"] == "" {
		t.Errorf("the policy is not in %+v", m.config)
	}
}

// Nodes find each other by a name that leads to all pods, also to those that are not ready.
func (m *manifest) checkSeeds(t *testing.T) {
	name := m.set.Spec.ServiceName
	if join := m.setting("WEIR_JOIN"); join != "dns+"+name+":7946" {
		t.Errorf("the seeds are %s, and the service of the set is %s", join, name)
	}
	if s := m.services[name]; s == nil || s.Spec.ClusterIP != core.ClusterIPNone || !s.Spec.PublishNotReadyAddresses {
		t.Errorf("service %s does not lead to all pods: %+v", name, s)
	}
}
