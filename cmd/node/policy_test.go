package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/policy/file"
)

func TestStarterPolicyIsValid(t *testing.T) {
	t.Parallel()
	expect(t, exitOK, string(starterPolicy), "", "policy", "init")
	withExamples := strings.ReplaceAll(string(starterPolicy), "\n  # ", "\n  ")
	for _, source := range []string{string(starterPolicy), withExamples} {
		p, warnings, err := file.Parse("starter", []byte(source))
		if err != nil || len(warnings) > 0 || p.Fallback == nil || !p.Response.Always || !p.KeepSessions {
			t.Errorf("got %+v, warnings %v, error %v", p, warnings, err)
		}
	}
}

func TestCommandsCheckFilesOfDomains(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	empty := dir + ":1: warning: the directory has no files, so nothing is limited; add one with a domain and its descriptors\n"
	expect(t, exitOK, dir+": good: files for Envoy 0, limits 0\n", empty, "policy", "check", dir)

	path := filepath.Join(dir, "team", "shop")
	const text = "domain: shop\ndescriptors:\n- {key: user, name: x, rate_limit: {unlimited: true}}\n"
	if err := errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	warning := path + ":3: warning: name has no effect in the descriptor; move it into a rate_limit\n"
	for _, target := range []string{dir, path} {
		expect(t, exitOK, target+": good: files for Envoy 1, limits 1\n", warning, "policy", "check", target)
	}
}
