package deploy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/kustomize/api/provider"
	"sigs.k8s.io/kustomize/api/resource"
)

// helm runs a command of Helm with the values that the chart requires without a cluster, and returns its output.
func helm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip(err)
	}
	required := []string{"--set", "image.repository=registry.example/weir", "--set-file", "policy=kubernetes/policy.yaml"}
	required = append(required, values(t, "existingSecret: weir")) // later files and all flags override it
	c := exec.Command("helm", slices.Concat(args[:1], required, args[1:])...)
	c.Env = append(os.Environ(), "KUBECONFIG="+os.DevNull)
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%w\n%s%s", err, out, &stderr)
	}
	return string(out), nil
}

// template renders the chart as the release weir.
func template(t *testing.T, flags ...string) []*resource.Resource {
	t.Helper()
	return templateOf(t, "helm", append([]string{"--set=image.tag=v1.0.0"}, flags...)...)
}

// templateOf renders the chart in a folder. The flags must give the tag of the image.
func templateOf(t *testing.T, chart string, flags ...string) []*resource.Resource {
	t.Helper()
	out, err := helm(t, append([]string{"template", "weir", chart, "--namespace=shop"}, flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := provider.NewDefaultDepProvider().GetResourceFactory().SliceFromBytes([]byte(out))
	if err != nil {
		t.Fatal(err)
	}
	return objects
}

// variants returns the files with values that turn on the optional parts.
func variants(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(testdata + "*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	return files
}

// values returns the flag for a file with these values. Unlike --set, a file makes floats of all numbers.
func values(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "values.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return "--values=" + path
}

// find decodes the object with the given kind and name.
func find[T any](t *testing.T, objects []*resource.Resource, kind, name string) (object T) {
	t.Helper()
	at := slices.IndexFunc(objects, func(o *resource.Resource) bool { return o.GetKind() == kind && o.GetName() == name })
	if at < 0 {
		t.Fatalf("there is no %s %s", kind, name)
	}
	if err := yaml.Unmarshal([]byte(objects[at].MustYaml()), &object); err != nil {
		t.Fatal(err)
	}
	return object
}

// sameYAML compares a value with its description in YAML.
func sameYAML(t *testing.T, what string, got any, want string) {
	t.Helper()
	if got, want := canonical(t, marshal(t, got)), canonical(t, want); got != want {
		t.Errorf("%s:\ngot  %s\nwant %s", what, got, want)
	}
}

// canonical converts YAML to JSON with sorted fields.
func canonical(t *testing.T, text string) string {
	t.Helper()
	var value any
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return marshal(t, value)
}

func marshal(t *testing.T, value any) string {
	t.Helper()
	data, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
