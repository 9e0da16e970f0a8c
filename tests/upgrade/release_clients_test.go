package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

// runGoProgramOf runs the program for a release with the client of v, against a current node.
func (v version) runGoProgramOf(t *testing.T, release version) {
	file := tempFile(t, "main.go", nodetest.ReadFile(t, release.testdata(".go")))
	outputIn(t, v.dir, "go", "run", file, release.startCurrentNode(t))
}

// checkPython does the same for Python, and compares the names of both clients.
func checkPython(t *testing.T, old, current version) {
	python := findPython(t)
	for _, v := range []version{old, current} {
		t.Run("client of "+v.name, func(t *testing.T) { v.runPython(t, python, old.testdata(".py"), old.startCurrentNode(t)) })
	}
	t.Run("names", func(t *testing.T) { expectSubset(t, old.pythonNames(t, python), current.pythonNames(t, python)) })
}

// pythonNames returns the public names of the Python client of v, with their members and parameters.
func (v version) pythonNames(t *testing.T, python string) surface {
	s := surface{}
	for _, line := range splitLines(v.runPython(t, python, "testdata/releases/names.py")) {
		s[line] = true
	}
	if !s["weir_client.Client.decide takes request at 1"] {
		t.Fatalf("cannot read the names of %s", v.name)
	}
	return s
}

// runPython runs a file with the client of v, which precedes the installed one in the search path.
func (v version) runPython(t *testing.T, python, file string, args ...string) string {
	t.Helper()
	sources := v.dir + "/clients/python/src"
	return outputIn(t, ".", "env", append([]string{"PYTHONPATH=" + sources, "PYTHONOPTIMIZE=", python, file}, args...)...)
}

var (
	declaredType = regexp.MustCompile(`(?m)^export (?:declare )?(?:abstract )?(?:interface|type|class) (\w+)(<)?`)
	exportedList = regexp.MustCompile(`(?m)^export (?:type )?\{([^}]*)\}`)
	exportedFile = regexp.MustCompile(`(?m)^export (?:type )?\* from "(.*)\.js";`)
)

// compareJavaScriptNames compiles a program that needs every entry point of a release in the current client,
// with all its values, types and their members.
func compareJavaScriptNames(t *testing.T, release, current version) {
	old, dir := systemtest.BuildJavaScript(t, release.dir), systemtest.BuildJavaScript(t, current.dir)
	var manifest struct{ Exports map[string]any }
	if err := json.Unmarshal([]byte(nodetest.ReadFile(t, old+"/package.json")), &manifest); err != nil {
		t.Fatal(err)
	}
	arguments := map[string]string{} // of every type
	files, _ := filepath.Glob(old + "/dist/*.d.ts")
	inFolders, _ := filepath.Glob(old + "/dist/*/*.d.ts")
	for _, file := range slices.Concat(files, inFolders) {
		for _, m := range declaredType.FindAllStringSubmatch(nodetest.ReadFile(t, file), -1) {
			arguments[m[1]] = strings.Replace(m[2], "<", "<any>", 1)
		}
	}
	program := "type Has<Old extends New, New> = Old;\ntype Keys<T> = T extends unknown ? keyof T : never;\n"
	for i, entry := range slices.Sorted(maps.Keys(manifest.Exports)) {
		target := manifest.Exports[entry]
		if conditions, ok := target.(map[string]any); ok {
			target = conditions["default"]
		}
		file := filepath.Join(old, fmt.Sprint(target))
		program += fmt.Sprintf("import type * as Old%d from %q;\nimport type * as New%[1]d from %[3]q;\n", i, file, "weir-client"+entry[1:])
		program += fmt.Sprintf("type Values%d = Has<keyof typeof Old%[1]d, keyof typeof New%[1]d>;\n", i)
		for _, name := range exportedNames(t, strings.TrimSuffix(file, ".js")) {
			if args, isType := arguments[name]; isType {
				program += fmt.Sprintf("type %s%d = Has<Keys<Old%[2]d.%[1]s%[3]s>, Keys<New%[2]d.%[1]s%[3]s>>;\n", name, i, args)
			}
		}
	}
	for _, name := range []string{"Client", "ClientOptions", "ApiRequest", "WeirStore"} {
		if !strings.Contains(program, "."+name+">") {
			t.Fatalf("cannot read the declarations of %s: %s is missing", release.name, name)
		}
	}
	compileTypeScript(t, dir, program)
}

// exportedNames returns the types that a compiled module declares, and all that it exports from others.
func exportedNames(t *testing.T, module string) (names []string) {
	text := nodetest.ReadFile(t, module+".d.ts")
	for _, m := range declaredType.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	for _, m := range exportedList.FindAllStringSubmatch(text, -1) {
		names = append(names, strings.Fields(strings.NewReplacer("type ", "", ",", "").Replace(m[1]))...)
	}
	for _, m := range exportedFile.FindAllStringSubmatch(text, -1) {
		names = append(names, exportedNames(t, filepath.Join(filepath.Dir(module), m[1]))...)
	}
	return names
}
