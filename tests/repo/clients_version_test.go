package repo

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// pip and npm take a package of the same version for the same code, and keep the old one.
func TestClientsCarryTheNumberOfTheComingRelease(t *testing.T) {
	releases := strings.Split(strings.TrimSpace(nodetest.ReadFile(t, "../../internal/releases/releases.txt")), "\n")
	var major, minor int
	if _, err := fmt.Sscanf(releases[len(releases)-1], "%d.%d", &major, &minor); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("%d.%d.0", major, minor+1)
	version := regexp.MustCompile(`"?name"?(?::| =) "weir-client",?\s+"?version"?(?::| =) "(.*)"`)
	for file, places := range map[string]int{"js/package.json": 1, "js/package-lock.json": 2, "python/pyproject.toml": 1} {
		matches := version.FindAllStringSubmatch(nodetest.ReadFile(t, "../../clients/"+file), -1)
		same(t, "versions in clients/"+file, fmt.Sprint(len(matches)), fmt.Sprint(places))
		for _, match := range matches {
			same(t, "the version in clients/"+file, match[1], want)
		}
	}
}

func TestPagesNameNoVersionOfTheTarball(t *testing.T) {
	for _, page := range []string{"../../docs/getting-started.md", "../../README.md", "../../clients/js/README.md"} {
		if name := regexp.MustCompile(`weir-client-\d\S*`).FindString(nodetest.ReadFile(t, page)); name != "" {
			t.Errorf("%s names %s; use the name that pack.js prints", page, name)
		}
	}
}
