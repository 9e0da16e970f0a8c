package repo

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// scripts/faults takes too long for the gate. This test notices when a change leaves one of its entries behind.
func TestEachPlantedFaultStillApplies(t *testing.T) {
	entries := strings.Split(strings.TrimSpace(nodetest.ReadFile(t, "../../scripts/faults.txt")), "\n\n")
	for _, entry := range entries {
		lines := slices.DeleteFunc(strings.Split(entry, "\n"), func(line string) bool { return strings.HasPrefix(line, "#") })
		if len(lines) == 0 {
			continue
		}
		var old []string
		for _, line := range lines {
			if text, ok := strings.CutPrefix(line, "-"); ok {
				old = append(old, text)
			}
		}
		file, _, _ := strings.Cut(lines[0], ": ")
		if n := strings.Count(nodetest.ReadFile(t, "../../"+file), strings.Join(old, "\n")); n != 1 {
			t.Errorf("%s: the text to replace occurs %d times; adapt scripts/faults.txt", lines[0], n)
		}
		test, pkg, _ := strings.Cut(strings.TrimPrefix(lines[len(lines)-1], "caught by "), " in ")
		if test != "nothing" && !hasTest(t, pkg, test) {
			t.Errorf("%s: there is no %s in %s", lines[0], test, pkg)
		}
	}
}

func TestInvariantsOfTheHolderNameExistingTests(t *testing.T) {
	names := regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(nodetest.ReadFile(t, "../../cluster/internal/holder/doc.go"), -1)
	if len(names) == 0 {
		t.Fatal("the package comment names no test")
	}
	for _, name := range names {
		if !hasTest(t, "cluster/internal/holder", name) && !hasTest(t, "cluster", name) {
			t.Errorf("there is no %s", name)
		}
	}
}

// hasTest reports whether a package has the test. It ignores the name of a subtest.
func hasTest(t *testing.T, pkg, test string) bool {
	name, _, _ := strings.Cut(test, "/")
	files, _ := filepath.Glob(filepath.Join("../..", pkg, "*_test.go"))
	return slices.ContainsFunc(files, func(file string) bool {
		return strings.Contains(nodetest.ReadFile(t, file), "\nfunc "+name+"(")
	})
}
