package file_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/policy/file"
	"weir/tests/kit/foldertest"
)

// copying returns an application whose aliases copy a number of times 1,024 values. A long text counts as many values, and costs
// the test little.
func copying(limit, times int) string {
	return application(limit) + "x-text: &text " + strings.Repeat("a", 1023*16) + "\nx-copies: [" + strings.Repeat("*text, ", times) + "]\n"
}

// fullFolder has aliases that copy exactly as much as a folder may.
var fullFolder = applications.With("blog", copying(30, 700)).With("shop", copying(20, 1000)).With("wiki", copying(5, 348))

const (
	allOfFullFolder = allApplications + " wiki/user=5"
	withoutShop     = "monthly=100 blog/user=30 wiki/user=6 shop=unavailable"
	shopCopiesMost  = "shop.yaml: aliases and merge keys copy 1,024,000 values in this file, and 2,098,176 in its folder, " +
		"which may have 2,097,152; use fewer aliases or smaller anchors, or run a further cluster"
)

func TestFileThatCopiesMostIsRefusedIfTheFolderCopiesTooMuch(t *testing.T) {
	expectText(t, "at the bound", limitsOf(fullFolder.Policy(t)), allOfFullFolder)

	folder := fullFolder.With("wiki", copying(6, 349)).Folder()
	before := fmt.Sprint(folder.Contents()["shop.yaml"])
	started, err := folder.Parse(nil, nil)
	must(t, err)
	expectText(t, "a start", limitsOf(started.Policy), withoutShop)
	expectText(t, "its refusal", started.Refused.Error(), shopCopiesMost+" (its namespace is unavailable, and keeps its counts)")
	if fmt.Sprint(folder.Contents()["shop.yaml"]) != before {
		t.Error("Parse has changed the folder, so a node would take that for an edit")
	}

	inForce := fullFolder.Policy(t)
	for _, reload := range []string{"the first reload", "the second reload"} {
		loaded, err := folder.Parse(inForce, nil)
		must(t, err)
		expectText(t, reload, limitsOf(loaded.Policy), allApplications+" wiki/user=6")
		expectText(t, "its refusal", loaded.Refused.Error(),
			shopCopiesMost+" (its last version stays in force, but after a restart a namespace would answer 503)")
		inForce = loaded.Policy
	}
}

func TestChoiceOfFilesThatCopyTooMuch(t *testing.T) {
	defaults := strings.Replace(copying(1, 1000), application(1), applications["default"], 1)
	for _, c := range []struct {
		name  string
		files foldertest.Files
		want  string
	}{
		{"of equal files, the last names", foldertest.Files{
			"default": applications["default"], "a": copying(1, 700), "b": copying(2, 700), "c": copying(3, 700), "d": copying(4, 700),
		}, "monthly=100 a/user=1 b/user=2 c=unavailable d=unavailable"},
		{"never default.yaml", applications.With("default", defaults).With("blog", copying(30, 500)).With("shop", copying(20, 600)),
			"monthly=100 blog/user=30 shop=unavailable"},
		{"none for a file that is too large by itself", fullFolder.With("bad", nestedAliases(40)), allOfFullFolder + " bad=unavailable"},
		{"none for a file that is not YAML", fullFolder.With("bad", copying(1, 10)+"{"), allOfFullFolder + " bad=unavailable"},
	} {
		loaded, err := c.files.Folder().Parse(nil, nil)
		must(t, err)
		expectText(t, c.name, limitsOf(loaded.Policy), c.want)
	}
}

func TestPreviewWarnsIfAnEditDisplacesAnotherFile(t *testing.T) {
	inForce := fullFolder.Policy(t)
	_, warnings, err := file.ParseEdit(inForce, "wiki", "edit.yaml", []byte(copying(6, 349)), nil)
	expectText(t, "a smaller file", fmt.Sprint(warnings, err), "[nodes would refuse "+shopCopiesMost+"] <nil>")

	_, _, err = file.ParseEdit(inForce, "shop", "shop.yaml", []byte(copying(20, 1001)), nil)
	expectText(t, "the largest file", fmt.Sprint(err), strings.Replace(shopCopiesMost, "1,024,000", "1,025,024", 1))
}

func TestFilesThatCopyTooMuchAreNotExpanded(t *testing.T) {
	for name, text := range map[string]string{
		"aliases":          nestedAliases(17),
		"after odd spaces": strings.Replace(nestedAliases(17), "&a0", "\u00a0&a0", 1),
	} {
		files := applications.With("blog", copying(30, 700)).With("shop", copying(20, 700)).With("wiki", "version: 1\n"+text)
		expectNoExpansion(t, name, func() {
			loaded, err := files.Folder().Parse(nil, nil)
			must(t, err)
			expectText(t, name, limitsOf(loaded.Policy), allApplications+" wiki=unavailable")
		})
	}
}
