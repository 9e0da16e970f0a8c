package file_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/foldertest"
)

// applications has two namespaces whose routes and buckets have the same names, and which share a quota.
var applications = foldertest.Files{
	"default": "version: 1\nbuckets: {monthly: {limit: 100, period: month}}\n",
	"shop":    application(20),
	"blog":    application(30),
}

func application(limit int) string {
	return fmt.Sprintf("version: 1\nshared_buckets: [monthly]\nbuckets: {user: {limit: %d, window: 1m}}\n"+
		"routes: {GET /search: [user, monthly]}\n", limit)
}

const allApplications = "monthly=100 blog/user=30 shop/user=20"

// limitsOf returns the buckets of a policy with their limits, followed by its unavailable namespaces.
func limitsOf(p *policy.Policy) string {
	var words []string
	for _, b := range p.Buckets {
		words = append(words, fmt.Sprintf("%s=%d", b.Name, b.Limit()))
	}
	for _, name := range p.UnavailableNamespaces() {
		words = append(words, name+"=unavailable")
	}
	return strings.Join(words, " ")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectText(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}

const invalidField = "version: 1\nbucket: {}\n"

func TestReloadKeepsTheLastVersionOfARefusedFileAndLoadsTheOthers(t *testing.T) {
	const (
		typo    = `:2: the policy has an unknown field "bucket"; did you mean buckets?`
		kept    = " (its last version stays in force, but after a restart a namespace would answer 503)"
		noStart = " (its last version stays in force, but the node will not start again until this is fixed)"
		gone    = " is gone (its last version stays in force; to remove the namespace, restart the node)"
		edited  = "monthly=100 blog/user=31 shop/user=20"
	)
	withBlogEdited := applications.With("blog", application(31))
	for _, c := range []struct {
		name            string
		files           foldertest.Files
		limits, refused string
	}{
		{"a broken file", withBlogEdited.With("shop", invalidField), edited, "shop.yaml" + typo + kept},
		{"a removed file", withBlogEdited.Without("shop"), edited, "shop.yaml" + gone},
		{"a new file that is broken", withBlogEdited.With("wiki", invalidField), edited + " wiki=unavailable",
			"wiki.yaml" + typo + " (its namespace is unavailable, and keeps its counts)"},
		{"a broken default.yaml", withBlogEdited.With("default", invalidField), edited, "default.yaml" + typo + noStart},
		{"a removed default.yaml", withBlogEdited.Without("default"), edited,
			"default.yaml is missing; a folder of policies needs it, even if it only says version: 1" + noStart},
		{"a shared bucket that is dropped", withBlogEdited.With("default", "version: 1"), edited,
			`default.yaml would break the namespace blog, so edit that first: blog.yaml:2: default.yaml has no bucket "monthly"; ` +
				"declare it there" + kept},
		{"a shared bucket that goes with its files", foldertest.Files{"default": "version: 1"}, allApplications,
			"default.yaml would break the namespace blog, whose file is gone; " +
				"the node drops that namespace once it has had no call for a minute\n" +
				"blog.yaml" + gone + "\nshop.yaml" + gone},
	} {
		inForce := applications.Policy(t)
		for _, reload := range []string{"the first reload", "the second reload"} {
			loaded, err := c.files.Folder().Parse(inForce, nil)
			must(t, err)
			expectText(t, reload+" with "+c.name, limitsOf(loaded.Policy), c.limits)
			expectText(t, "the refusal of "+c.name, loaded.Refused.Error(), c.refused)
			inForce = loaded.Policy
		}
	}
}

func TestRemovedNamespacesAreDroppedOnlyIfAllThatBlockDefaultAreIdle(t *testing.T) {
	for idle, want := range map[string]string{
		"":          allApplications + ", blocked by blog",
		"blog":      allApplications + ", blocked by shop",
		"shop":      allApplications + ", blocked by blog",
		"blog shop": ", blocked by ",
	} {
		folder := foldertest.Files{"default": "version: 1"}.Folder().WithIdle(func(name string) bool { return strings.Contains(idle, name) })
		loaded, err := folder.Parse(applications.Policy(t), nil)
		must(t, err)
		expectText(t, "idle: "+idle, limitsOf(loaded.Policy)+", blocked by "+loaded.Refused.RemovedBlocker(), want)
	}
}

func TestSharedBucketCanBeRenamedInAllFilesAtOnce(t *testing.T) {
	renamed := foldertest.Files{}
	for name, text := range applications {
		renamed[name] = strings.ReplaceAll(text, "monthly", "quota")
	}
	loaded, err := renamed.Folder().Parse(applications.Policy(t), nil)
	must(t, err)
	expectText(t, "the limits", limitsOf(loaded.Policy)+loaded.Refused.Error(), "quota=100 blog/user=30 shop/user=20")
}

func TestOnlyABrokenDefaultFileStopsAStart(t *testing.T) {
	loaded, err := applications.With("shop", invalidField).Folder().Parse(nil, nil)
	must(t, err)
	expectText(t, "the limits", limitsOf(loaded.Policy), "monthly=100 blog/user=30 shop=unavailable")

	_, err = applications.With("default", invalidField).Folder().Parse(nil, nil)
	expectText(t, "the error", fmt.Sprint(err), `default.yaml:2: the policy has an unknown field "bucket"; did you mean buckets?`)
}

func TestFileThatTheNodeRefusesIsTreatedAsABrokenOne(t *testing.T) {
	refuseTwenty := func(p *policy.Policy) error {
		if p.Buckets[0].Limit() == 20 {
			return errors.New("not twenty")
		}
		return nil
	}
	loaded, err := applications.Folder().Parse(nil, refuseTwenty)
	must(t, err)
	expectText(t, "the limits", limitsOf(loaded.Policy), "monthly=100 blog/user=30 shop=unavailable")
	expectText(t, "the refusal", loaded.Refused.Error(), "shop.yaml: not twenty (its namespace is unavailable, and keeps its counts)")
}

func TestMistakesInANamespaceNameTheirRemedy(t *testing.T) {
	const defaults = `version: 1
buckets:
  monthly: {limit: 100, period: month}
  each: {limit: 1, window: 1s, key: [route]}
  wiki/user: {limit: 1, window: 1s}
allowances: {login: {tries: {kind: quota, key: account, limit: 5, window: 1h}}}
`
	for _, c := range []struct{ namespace, text, want string }{
		{"shop", "on_full: refuse", "shop.yaml:2: on_full applies to the whole cluster; move it to default.yaml"},
		{"shop", "client_ip: {ipv6_prefix: 56}", "shop.yaml:2: client_ip.ipv6_prefix applies to the whole cluster; move it to default.yaml"},
		{"shop", "shared_buckets: [montly]", `shop.yaml:2: default.yaml has no bucket "montly"; did you mean monthly?`},
		{"shop", "shared_buckets: [monthly, monthly]", `shop.yaml:2: shared_buckets has "monthly" twice; keep one`},
		{"shop", "shared_buckets: [monthly]\nbuckets: {monthly: {limit: 1, window: 1s}}",
			`shop.yaml:2: the bucket "monthly" is both shared and declared in this file; keep one`},
		{"shop", "shared_buckets: [global]",
			"shop.yaml:2: each file has a global bucket of its own; to limit a caller in several, share an ordinary bucket"},
		{"shop", "shared_buckets: [each]",
			`shop.yaml:2: the bucket "each" counts by route, so it would mix the routes of several files; declare it in each of them`},
		{"shop", "routes: {GET /: [monthly]}",
			`shop.yaml:2: a bucket of route "GET /" is monthly; list it in shared_buckets to count in the one of default.yaml`},
		{"wiki", "", `wiki.yaml: operators would take "wiki/user" of default.yaml for a limit of this file; rename that, or this file`},
		{"login", "", `login.yaml: operators would take "login/tries" of default.yaml for a limit of this file; rename that, or this file`},
	} {
		loaded, err := foldertest.Files{"default": defaults, c.namespace: "version: 1\n" + c.text}.Folder().Parse(nil, nil)
		must(t, err)
		if len(loaded.Refused) != 1 {
			t.Fatalf("%s has the refusals %v", c.text, loaded.Refused)
		}
		expectText(t, c.text, loaded.Refused[0].Err.Error(), c.want)
	}
}

func TestEditOfTheDefaultFileCannotTakeANameOfANamespace(t *testing.T) {
	colliding := "version: 1\nbuckets: {monthly: {limit: 1, period: month}, shop/user: {limit: 1, window: 1s}}"
	loaded, err := applications.With("default", colliding).Folder().Parse(applications.Policy(t), nil)
	must(t, err)
	expectText(t, "the limits", limitsOf(loaded.Policy), allApplications)
	expectText(t, "the refused file", loaded.Refused[0].Namespace, "default")
}

func TestOneFileFindsItsSharedBucketsOnlyForTools(t *testing.T) {
	path := filepath.Join(applications.Write(t, t.TempDir()), "shop.yaml")
	p, _, err := file.ParseAlone(path, []byte(applications["shop"]))
	must(t, err)
	expectText(t, "the limits", limitsOf(p), "user=20 monthly=100")

	_, _, err = file.Load(path)
	expectText(t, "the error of a node", fmt.Sprint(err), path+":2: shared_buckets is only for the files beside default.yaml, "+
		"and needs --policy to name their folder; otherwise declare these buckets here")
}

func TestParseEditChangesOneFile(t *testing.T) {
	inForce := applications.With("wiki", foldertest.Broken).Policy(t)
	for _, c := range []struct{ namespace, text, want string }{
		{"shop", application(21), "monthly=100 blog/user=30 shop/user=21 wiki=unavailable"},
		{"wiki", application(5), allApplications + " wiki/user=5"},
		{"", strings.Replace(applications["default"], "100", "101", 1), "monthly=101 blog/user=30 shop/user=20 wiki=unavailable"},
		{"shop", invalidField, `edit.yaml:2: the policy has an unknown field "bucket"; did you mean buckets?`},
		{"", "version: 1", `edit.yaml would break the namespace blog, so edit that first: blog.yaml:2: default.yaml has no bucket "monthly"; ` +
			"declare it there"},
	} {
		p, _, err := file.ParseEdit(inForce, c.namespace, "edit.yaml", []byte(c.text), nil)
		got := fmt.Sprint(err)
		if err == nil {
			got = limitsOf(p)
		}
		expectText(t, c.namespace+": "+c.text, got, c.want)
	}
	expectText(t, "the policy in force", limitsOf(inForce), allApplications+" wiki=unavailable")
}

func TestToolsSayIfAFolderWouldRefuseOneFile(t *testing.T) {
	const (
		onFull  = "on_full: refuse\n"
		warning = ":1: a node that loads this folder would refuse the file: "
		moveIt  = ": on_full applies to the whole cluster; move it to default.yaml"
	)
	dir := applications.Write(t, t.TempDir())
	for _, c := range []struct{ name, text, want string }{
		{"shop.yaml", applications["shop"], "[] <nil>"},
		{"shop.yaml", onFull + applications["shop"], "[] shop.yaml:1" + moveIt},
		{"staging.yaml", onFull + "version: 1", "[staging.yaml" + warning + "staging.yaml:1" + moveIt + "] <nil>"},
		{"Shop.yml", applications["shop"], "[Shop.yml" + warning + "Shop.yml is not read; name a policy NAME.yaml, where NAME has " +
			"up to 32 lower-case letters, digits, - and _, beginning with a letter] <nil>"},
		{"shop.yaml.new", applications["shop"], "[] <nil>"},
		{"default.yaml", onFull + "version: 1", "[] <nil>"},
	} {
		_, warnings, err := file.ParseAlone(filepath.Join(dir, c.name), []byte(c.text))
		expectText(t, c.name, strings.ReplaceAll(fmt.Sprint(warnings, " ", err), dir+string(filepath.Separator), ""), c.want)
	}
}

func TestFolderKeepsOnlyTheFirstProblemsOfEachFile(t *testing.T) {
	var mistaken, doubtful strings.Builder
	for i := range 103 {
		fmt.Fprintf(&mistaken, "unknown%d: 1\n", i)
		fmt.Fprintf(&doubtful, "  user%d$id: {limit: 1, window: 1s}\n", i)
	}
	files := applications.With("blog", "version: 1\n"+mistaken.String()).With("shop", "version: 1\nbuckets:\n"+doubtful.String())
	loaded, err := files.Folder().Parse(nil, nil)
	must(t, err)

	_, _, alone := file.Parse("blog.yaml", []byte(files["blog"]))
	expectText(t, "the refusal", loaded.Refused[0].Err.Error(), alone.Error())
	if list, isList := errors.AsType[file.Errors](loaded.Refused[0].Err); isList {
		t.Errorf("the refusal holds %d errors", len(list))
	}
	expectText(t, "the warnings after the first 100", fmt.Sprint(loaded.Warnings[100:]),
		"[shop.yaml:103: and 3 more from here on, which weir policy check lists for this file alone]")
}
