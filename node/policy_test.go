package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/faults"
)

// mountConfigMap fills a directory as Kubernetes does, with a file for each domain.
func mountConfigMap(t *testing.T, dir string, domains ...string) {
	t.Helper()
	version, err := os.MkdirTemp(dir, "..2026")
	old, _ := filepath.Glob(dir + "/*.yaml")
	for _, link := range old {
		err = errors.Join(err, os.Remove(link))
	}
	err = errors.Join(err, os.Symlink(version, dir+"/..data_tmp"), os.Rename(dir+"/..data_tmp", dir+"/..data"))
	for i, domain := range domains {
		name := fmt.Sprintf("/%d.yaml", i)
		err = errors.Join(err,
			os.WriteFile(version+name, []byte("domain: "+domain+"\ndescriptors: [key: k]\n"), 0o600),
			os.Symlink("..data"+name, dir+name))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestDomainsFollowTheirDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mountConfigMap(t, dir, "a")
	n, err := openAlone(t, Config{EnvoyConfig: dir})
	if err != nil {
		t.Fatal(err)
	}
	n.checkTimer.stop()
	for _, step := range []struct{ domains, want string }{
		{"a", "a, 0 applied, fault false"},
		{"a b", "ab, 1 applied, fault false"},
		{"a a", "ab, 1 applied, fault true"},
		{"b", "b, 2 applied, fault false"},
		{"", "b, 2 applied, fault true"},
		{"a", "a, 3 applied, fault false"},
	} {
		mountConfigMap(t, dir, strings.Fields(step.domains)...)
		n.reloadPolicyFiles(false)
		n.reloadPolicyFiles(false)
		p, known := n.limiter.Policy(), ""
		for _, name := range []string{"a", "b"} {
			if _, ok := p.Domain(name); ok {
				known += name
			}
		}
		same(t, step.domains, fmt.Sprintf("%s, %d applied, fault %t", known, n.limiter.Engine().Reloads.Applied.Load(), n.cluster.Faults().Has(faults.Policy)), step.want)
		same(t, "announced hash", n.Self().Policy, p.Hash())
	}
	same(t, "hash of the first files", n.limiter.Policy().Hash(), n.config.Policy.Hash())
}

func TestReloadedPolicyFileKeepsDomains(t *testing.T) {
	t.Parallel()
	dir, path := t.TempDir(), filepath.Join(t.TempDir(), "policy.yaml")
	mountConfigMap(t, dir, "a")
	if err := os.WriteFile(path, []byte("version: 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n, err := openAlone(t, Config{PolicyFile: path, EnvoyConfig: dir})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.ReloadPolicy(); err != nil {
		t.Fatal(err)
	}
	same(t, "source", string(n.limiter.Policy().Source()), "version: 1\n")
	if _, ok := n.limiter.Policy().Domain("a"); !ok {
		t.Error("the domain is gone")
	}
}
