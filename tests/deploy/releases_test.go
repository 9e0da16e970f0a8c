package deploy

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/yaml"
)

// released is the folder of the latest release. It has the values.yaml of its chart, and files that turn on the optional
// parts. Beside each file is a summary of what the release's chart made of it.
//
// At the next release, while the chart is still that of the release, rename the folder after its commit, here too. Copy
// docs/deploy/helm/values.yaml into it, add new optional parts to the other files, and run:
//
//	go test -run ValuesOfRelease -record
const (
	released         = testdata + "releases/5dd9810/"
	releasedDefaults = released + "values.yaml"
)

var record = flag.Bool("record", false, "write the summaries of the latest release")

func TestChartKeepsKeysOfRelease(t *testing.T) {
	for _, key := range missingKeys(readValues(t, releasedDefaults), readValues(t, "helm/values.yaml")) {
		t.Errorf("helm/values.yaml lacks the key %s", key)
	}
}

func TestValuesOfReleaseKeepTheirEffect(t *testing.T) {
	for _, file := range releasedValues(t) {
		got := summarize(t, "-f", releasedDefaults, "-f", file, "--set=existingSecret=weir")
		summary := strings.TrimSuffix(file, ".yaml") + ".txt"
		if *record {
			if err := os.WriteFile(summary, []byte(strings.Join(got, "\n")+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for line := range strings.Lines(string(readFile(t, summary))) {
			if !slices.Contains(got, strings.TrimSpace(line)) {
				t.Errorf("%s no longer gives %s", filepath.Base(file), line)
			}
		}
	}
}

// "helm upgrade --reuse-values" keeps the defaults of the old chart, so the templates see none of the newer values.
func TestChartNeedsNoValuesBeyondThoseOfRelease(t *testing.T) {
	chart := t.TempDir()
	if err := os.CopyFS(chart, os.DirFS("helm")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(chart+"/values.yaml", readFile(t, releasedDefaults), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, file := range releasedValues(t) {
		flags := []string{"-f", releasedDefaults, "-f", file, "--set=image.tag=1,existingSecret=mine"} // a generated Secret is random
		sameYAML(t, filepath.Base(file), templateOf(t, chart, flags...), marshal(t, templateOf(t, "helm", flags...)))
	}
}

// summarize renders the chart. It returns a line for each object and each setting of the nodes, and for the fields
// of the StatefulSet that Kubernetes does not let an upgrade change.
func summarize(t *testing.T, flags ...string) (lines []string) {
	objects := template(t, flags...)
	for _, o := range objects {
		lines = append(lines, fmt.Sprintf("%s %s/%s", o.GetKind(), o.GetNamespace(), o.GetName()))
	}
	add := func(name string, value any) {
		data, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, name+" "+string(data))
	}
	m := decode(t, objects)
	add("selector", m.set.Spec.Selector)
	add("serviceName", m.set.Spec.ServiceName)
	add("podManagementPolicy", m.set.Spec.PodManagementPolicy)
	add("volumeClaimTemplates", m.set.Spec.VolumeClaimTemplates)
	add("replicas", m.set.Spec.Replicas)
	for _, v := range m.node().Env {
		add("env", v)
	}
	return lines
}

// releasedValues returns the paths of the release's files with values.
func releasedValues(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(released + "*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	return files
}

func readValues(t *testing.T, file string) (values map[string]any) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(data, &values); err != nil {
		t.Fatal(err)
	}
	return values
}

// missingKeys returns the paths of the old keys that the current values lack, such as "image.tag".
func missingKeys(old, current map[string]any) (missing []string) {
	for key, value := range old {
		if _, ok := current[key]; !ok {
			missing = append(missing, key)
			continue
		}
		oldSection, _ := value.(map[string]any)
		currentSection, _ := current[key].(map[string]any)
		for _, inner := range missingKeys(oldSection, currentSection) {
			missing = append(missing, key+"."+inner)
		}
	}
	return missing
}
