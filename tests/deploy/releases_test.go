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

// Each release has a folder in testdata/releases, with the values.yaml of its chart, and files that turn on the optional
// parts. Beside each file is a summary of what the release's chart made of it. To add a release, copy these files,
// and run this while the chart is still that of the release:
//
//	go test -run ValuesOfReleases -record COMMIT
var record = flag.String("record", "", "write the summaries of this release")

func TestChartKeepsKeysOfReleases(t *testing.T) {
	current := readValues(t, "helm/values.yaml")
	for _, file := range releasedFiles(t, "values.yaml") {
		for _, key := range missingKeys(readValues(t, file), current) {
			t.Errorf("helm/values.yaml lacks the key %s of %s", key, file)
		}
	}
}

func TestValuesOfReleasesKeepTheirEffect(t *testing.T) {
	for _, file := range releasedFiles(t, "*.yaml") {
		folder := filepath.Dir(file)
		got := summarize(t, "-f", folder+"/values.yaml", "-f", file)
		summary := strings.TrimSuffix(file, ".yaml") + ".txt"
		if *record == filepath.Base(folder) {
			if err := os.WriteFile(summary, []byte(strings.Join(got, "\n")+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(summary)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(want)) {
			if !slices.Contains(got, strings.TrimSpace(line)) {
				t.Errorf("%s no longer gives %s", file, line)
			}
		}
	}
}

// "helm upgrade --reuse-values" keeps the defaults of the old chart, so the templates see none of the newer values.
func TestChartNeedsNoValuesBeyondThoseOfReleases(t *testing.T) {
	for _, file := range releasedFiles(t, "*.yaml") {
		defaults := filepath.Dir(file) + "/values.yaml"
		chart := t.TempDir()
		if err := os.CopyFS(chart, os.DirFS("helm")); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(chart+"/values.yaml", readFile(t, defaults), 0o600); err != nil {
			t.Fatal(err)
		}
		flags := []string{"-f", defaults, "-f", file, "--set=image.tag=1,existingSecret=mine"} // a generated Secret is random
		sameYAML(t, file, templateOf(t, chart, flags...), marshal(t, templateOf(t, "helm", flags...)))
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

// releasedFiles returns the files of all releases that match a pattern.
func releasedFiles(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(testdata + "releases/*/" + pattern)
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
