package deploy

import (
	"regexp"
	"strings"
	"testing"
)

var yamlBlock = regexp.MustCompile("(?s)```yaml[^\n]*\n(.*?)```")

// commentedBlock matches an example in a comment of values.yaml.
var commentedBlock = regexp.MustCompile(`(?m)(^#   .*\n)+`)

// example returns the only block of YAML in docs/kubernetes.md, docs/gateways.md and values.yaml that contains the text.
func example(t *testing.T, text string) string {
	t.Helper()
	pages := string(readFile(t, "../kubernetes.md")) + string(readFile(t, "../gateways.md"))
	var found []string
	for _, block := range yamlBlock.FindAllStringSubmatch(pages, -1) {
		if strings.Contains(block[1], text) {
			found = append(found, block[1])
		}
	}
	for _, block := range commentedBlock.FindAllString(string(readFile(t, "helm/values.yaml")), -1) {
		if strings.Contains(block, text) {
			found = append(found, strings.ReplaceAll("\n"+block, "\n#   ", "\n"))
		}
	}
	if len(found) != 1 {
		t.Fatalf("%d examples of the manual contain %q, want 1", len(found), text)
	}
	return found[0]
}
