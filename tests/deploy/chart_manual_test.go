package deploy

import (
	"regexp"
	"strings"
	"testing"
)

var yamlBlock = regexp.MustCompile("(?s)```yaml[^\n]*\n(.*?)```")

// example returns the only block of YAML in docs/kubernetes.md and docs/gateways.md that contains the text.
func example(t *testing.T, text string) string {
	t.Helper()
	pages := string(readFile(t, "../kubernetes.md")) + string(readFile(t, "../gateways.md"))
	var found []string
	for _, block := range yamlBlock.FindAllStringSubmatch(pages, -1) {
		if strings.Contains(block[1], text) {
			found = append(found, block[1])
		}
	}
	if len(found) != 1 {
		t.Fatalf("%d examples of the manual contain %q, want 1", len(found), text)
	}
	return found[0]
}
