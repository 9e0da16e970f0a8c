//go:build unix

package file_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/policy/file"
	"weir/tests/kit/foldertest"
)

// loadFolder returns the limits in a folder, and all messages about it without its path.
func loadFolder(dir string) (limits, messages string) {
	var lines []string
	loaded, err := file.LoadPath(dir, nil)
	if err != nil {
		lines = append(lines, err.Error())
	} else {
		limits = limitsOf(loaded.Policy)
	}
	for _, refusal := range loaded.Refused {
		lines = append(lines, refusal.Err.Error())
	}
	for _, warning := range loaded.Warnings {
		lines = append(lines, "warning: "+warning.File+": "+warning.Text)
	}
	return limits, strings.NewReplacer(dir+"/", "", dir, "FOLDER").Replace(strings.Join(lines, "\n"))
}

func TestFolderReportsFilesThatLookLikePoliciesAndSkipsTheRest(t *testing.T) {
	const misnamed = " is not read; name a policy NAME.yaml, where NAME has " +
		"up to 32 lower-case letters, digits, - and _, beginning with a letter"
	tooLong := strings.Repeat("a", 33) + ".yaml"
	for name, want := range map[string]string{
		"wiki.yml":           "wiki.yml" + misnamed,
		"Wiki.yaml":          "Wiki.yaml" + misnamed,
		"wiki.YAML":          "wiki.YAML" + misnamed,
		"wiki.yaml.txt":      "wiki.yaml.txt" + misnamed,
		"wiki.json":          "wiki.json" + misnamed,
		"1st.yaml":           "1st.yaml" + misnamed,
		"shop copy.yaml":     "shop copy.yaml" + misnamed,
		"shop.old.yaml":      "shop.old.yaml" + misnamed,
		tooLong:              tooLong + misnamed,
		"teams/wiki.yaml":    "warning: teams: the policies in a subfolder are not read; move them beside default.yaml",
		"notes/README.md":    "",
		"README.md":          "",
		"policy.schema.json": "",
		"shop.yaml~":         "",
		"shop.yaml.bak":      "",
		"shop.yaml.orig":     "",
		"#shop.yaml#":        "",
		".shop.yaml.swp":     "",
		".#shop.yaml":        "",
		"._shop.yaml":        "",
		".git/wiki.yaml":     "",
	} {
		dir := applications.Write(t, t.TempDir())
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(application(1)), 0o600))
		limits, messages := loadFolder(dir)
		expectText(t, "the limits beside "+name, limits, allApplications)
		expectText(t, "the messages about "+name, messages, want)
	}
}

func TestNamespaceMayHaveTheLongestName(t *testing.T) {
	name := "a" + strings.Repeat("-_9", 10) + "z"
	limits, messages := loadFolder(applications.With(name, application(1)).Write(t, t.TempDir()))
	expectText(t, "the limits", limits+messages, "monthly=100 "+name+"/user=1 blog/user=30 shop/user=20")
}

func TestFolderMayBeAMountedConfigMap(t *testing.T) {
	dir := t.TempDir()
	swapIn := func(version string, files foldertest.Files) {
		files.Write(t, filepath.Join(dir, version))
		must(t, os.Symlink(version, filepath.Join(dir, "..data_tmp")))
		must(t, os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
	}
	swapIn("..2027_01_08_1", applications)
	for name := range applications {
		must(t, os.Symlink("..data/"+name+".yaml", filepath.Join(dir, name+".yaml")))
	}
	limits, messages := loadFolder(dir)
	expectText(t, "the first version", limits+messages, allApplications)

	swapIn("..2027_01_08_2", applications.With("shop", application(21)))
	limits, messages = loadFolder(dir)
	expectText(t, "the second version", limits+messages, "monthly=100 blog/user=30 shop/user=21")
}

func TestFileThatCannotBeReadSparesTheOthers(t *testing.T) {
	for _, c := range []struct {
		create func(path string) error
		want   string
	}{
		{func(path string) error { return os.Symlink("nowhere", path) }, "stat wiki.yaml: no such file or directory"},
		{func(path string) error { return os.Symlink("wiki.yaml", path) }, "stat wiki.yaml: too many levels of symbolic links"},
		{func(path string) error { return syscall.Mkfifo(path, 0o600) }, "wiki.yaml is not a regular file"},
		{func(path string) error { return createSparse(path, 16<<20) }, "wiki.yaml:1: the file is too large; write at most 4194304 bytes"},
	} {
		dir := applications.Write(t, t.TempDir())
		must(t, c.create(filepath.Join(dir, "wiki.yaml")))
		limits, messages := loadFolder(dir)
		expectText(t, "the limits", limits, allApplications+" wiki=unavailable")
		expectText(t, "the messages", messages, c.want)
	}
}

// createSparse creates a file of zeros that takes no space on the disk.
func createSparse(path string, size int64) error {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return err
	}
	return os.Truncate(path, size)
}

func TestFolderHasAtMost256Files(t *testing.T) {
	files := foldertest.Files{"default": "version: 1"}
	for i := range 255 {
		files[fmt.Sprint("app", i)] = "version: 1"
	}
	dir := files.Write(t, t.TempDir())
	_, messages := loadFolder(dir)
	expectText(t, "256 files", messages, "")
	_, messages = loadFolder(foldertest.Files{"more": "version: 1"}.Write(t, dir))
	expectText(t, "257 files", messages, "FOLDER has 257 policies; keep at most 256, or run a further cluster")
}

func TestFolderThatIsTooLargeIsRefusedBeforeItIsParsed(t *testing.T) {
	dir := foldertest.Files{"default": "version: 1"}.Write(t, t.TempDir())
	for _, name := range []string{"a.yaml", "b.yaml"} {
		must(t, createSparse(filepath.Join(dir, name), 4<<20))
	}
	_, err := file.ReadFolder(dir)
	expectText(t, "the error", fmt.Sprint(err),
		"the policies in "+dir+" have 8388618 bytes in all; keep at most 8388608, or run a further cluster")
}

func TestFolderNeedsItsDefaultFile(t *testing.T) {
	_, messages := loadFolder(applications.Without("default").Write(t, t.TempDir()))
	expectText(t, "without it", messages, "default.yaml is missing; a folder of policies needs it, even if it only says version: 1")

	files := foldertest.Files{"default": "version: 1", "shop": "version: 1\nbuckets: {user: {limit: 1, window: 1s}}\nroutes: {'*': [user]}"}
	limits, messages := loadFolder(files.Write(t, t.TempDir()))
	expectText(t, "with an empty one", limits+messages, "shop/user=1")
}

func TestFolderOfPoliciesIsToldFromOneOfEnvoysFiles(t *testing.T) {
	const domain = "domain: shop\ndescriptors: []\n"
	for _, c := range []struct {
		files foldertest.Files
		want  bool
	}{
		{applications, true},
		{applications.Without("default"), true},
		{applications.With("default", foldertest.Broken), true},
		{applications.With("a", domain), true},
		{foldertest.Files{"shop": domain}, false},
		{foldertest.Files{"default": domain}, false},
		{foldertest.Files{}, false},
	} {
		if got := file.HasPolicies(c.files.Write(t, t.TempDir())); got != c.want {
			t.Errorf("HasPolicies is %t for %q", got, c.files)
		}
	}
	_, messages := loadFolder(applications.With("edge", domain).Write(t, t.TempDir()))
	expectText(t, "a domain among policies", messages, "edge.yaml is a file for --envoy-config; move it to a folder of its own")
}
