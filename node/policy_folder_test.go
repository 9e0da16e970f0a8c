package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/internal/faults"
	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/foldertest"
	"weir/tests/kit/testclock"
)

const (
	invalidVersion = "version: 2\n"
	sharesTeam     = "shared_buckets: [team]\n"
	declaresTeam   = "version: 1\nbuckets: {team: {limit: 100, window: 1000h, key: [account]}}\n"
	refusedAll     = "refused its policy file and goes on with the old one. It will not start again until this is fixed: "
	refusedAPart   = "refused a part of its policy, and has loaded the other files: "
	staysInForce   = " (its last version stays in force, but after a restart a namespace would answer 503)"
)

// limitedTo returns the file of a namespace whose only route has that limit.
func limitedTo(limit int) string {
	return fmt.Sprintf("version: 1\nbuckets: {user: {limit: %d, window: 1000h}}\nroutes: {GET /: [user]}\n", limit)
}

var shopAndBlog = foldertest.Files{"default": "version: 1", "shop": limitedTo(20), "blog": limitedTo(30)}

// folderNode is a single node whose policy is a folder.
type folderNode struct {
	*Node
	t   *testing.T
	dir string
}

func openFolder(t *testing.T, dir string) folderNode {
	t.Helper()
	n, err := openAlone(t, Config{PolicyFile: dir})
	if err != nil {
		t.Fatal(err)
	}
	return folderNode{n, t, dir}
}

func (n folderNode) write(namespace, text string) {
	foldertest.Files{namespace: text}.Write(n.t, n.dir)
}

func (n folderNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// expect lets the node look at its files twice, as its timer does. It then compares the limits of the namespaces, and the fault.
func (n folderNode) expect(when, limits, fault string) {
	n.t.Helper()
	n.reloadPolicyFiles(false)
	n.reloadPolicyFiles(false)
	var got []string
	for _, b := range n.limiter.Policy().Buckets {
		got = append(got, fmt.Sprint(b.Name, "=", b.Limit()))
	}
	same(n.t, "the limits "+when, strings.Join(got, " "), limits)
	same(n.t, "the fault "+when, n.fault(), fault)
}

func (n folderNode) fault() string {
	return strings.ReplaceAll(n.cluster.Faults().Text(faults.Policy), n.dir, "DIR")
}

// take returns what a request leaves in its bucket, or else its error.
func (n folderNode) take(namespace string) string {
	d, err := n.limiter.Decide(n.t.Context(), &policy.Request{Namespace: namespace, Route: "GET /", Caller: policy.Caller{Account: "1"}})
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(d.Results[0].Remaining)
}

func TestBrokenFileKeepsItsLastVersionWhileTheOthersLoad(t *testing.T) {
	t.Parallel()
	const fault = refusedAPart + "DIR/shop.yaml:1: version is 2; write version: 1" + staysInForce
	n := openFolder(t, shopAndBlog.Write(t, t.TempDir()))
	same(t, "the first request", n.take("shop"), "19")
	n.write("shop", invalidVersion)
	n.expect("with a broken file", "blog/user=30 shop/user=20", fault)
	n.write("blog", limitedTo(31))
	n.write("wiki", limitedTo(40))
	n.expect("after edits of other files", "blog/user=31 shop/user=20 wiki/user=40", fault)
	same(t, "the policy that other nodes see", n.Self().Policy, n.limiter.Policy().Hash())
	_, err := n.ReloadPolicy()
	_, isPartial := errors.AsType[file.Refusals](err)
	same(t, "weir reload learns of the file", fmt.Sprint(isPartial), "true")
	same(t, "the second request", n.take("shop"), "18")
	n.write("shop", limitedTo(20))
	n.expect("after the fix", "blog/user=31 shop/user=20 wiki/user=40", "")
	same(t, "the third request", n.take("shop"), "17")
}

func TestUndoingAPartlyLoadedEditRestoresAllFiles(t *testing.T) {
	t.Parallel()
	n := openFolder(t, shopAndBlog.Write(t, t.TempDir()))
	shopAndBlog.With("shop", invalidVersion).With("blog", limitedTo(31)).Write(t, n.dir)
	n.expect("after the edit", "blog/user=31 shop/user=20", refusedAPart+"DIR/shop.yaml:1: version is 2; write version: 1"+staysInForce)
	shopAndBlog.Write(t, n.dir)
	n.expect("after undoing it", "blog/user=30 shop/user=20", "")
}

func TestRemovedFileStaysInForceUntilARestart(t *testing.T) {
	t.Parallel()
	const fault = refusedAPart + "DIR/shop.yaml is gone (its last version stays in force; to remove the namespace, restart the node)"
	n := openFolder(t, shopAndBlog.Write(t, t.TempDir()))
	n.must(os.Remove(filepath.Join(n.dir, "shop.yaml")))
	n.write("blog", limitedTo(31))
	n.expect("without the file", "blog/user=31 shop/user=20", fault)
	same(t, "a request", n.take("shop"), "19")

	restarted := openFolder(t, n.dir)
	restarted.expect("after a restart", "blog/user=31", "")
	same(t, "a request after a restart", restarted.take("shop"), `namespace: unknown namespace "shop"`)

	n.write("shop", limitedTo(21))
	n.expect("when the file is back", "blog/user=31 shop/user=21", "")
}

func TestNodeKeepsItsPolicyWhileTheFolderIsAway(t *testing.T) {
	t.Parallel()
	n := openFolder(t, shopAndBlog.Write(t, filepath.Join(t.TempDir(), "policies")))
	n.must(os.Rename(n.dir, n.dir+".away"))
	n.expect("without the folder", "blog/user=30 shop/user=20", refusedAll+"open DIR: no such file or directory")
	n.must(os.Rename(n.dir+".away", n.dir))
	n.expect("when it is back", "blog/user=30 shop/user=20", "")
}

func TestNodeStartsWithABrokenFileAndHasItsFaultAtOnce(t *testing.T) {
	t.Parallel()
	const fault = refusedAPart + "DIR/shop.yaml:1: version is 2; write version: 1 (its namespace is unavailable, and keeps its counts)"
	n := openFolder(t, shopAndBlog.With("shop", invalidVersion).Write(t, t.TempDir()))
	same(t, "the fault before any reload", n.fault(), fault)
	n.expect("after a look", "blog/user=30", fault)
	same(t, "the shop", n.take("shop"), "this node has no valid file for the namespace shop; see weir status")
	same(t, "the blog", n.take("blog"), "29")
	n.write("shop", limitedTo(20))
	n.expect("after the fix", "blog/user=30 shop/user=20", "")
}

func TestRemovingAFileThatWasNeverValidEndsItsFault(t *testing.T) {
	t.Parallel()
	n := openFolder(t, shopAndBlog.With("shop", invalidVersion).Write(t, t.TempDir()))
	n.must(os.Remove(filepath.Join(n.dir, "shop.yaml")))
	n.expect("afterwards", "blog/user=30", "")
}

func TestBrokenOrMissingDefaultStopsAStartButNoReload(t *testing.T) {
	t.Parallel()
	const (
		broken  = "DIR/default.yaml:1: version is 2; write version: 1"
		missing = "DIR/default.yaml is missing; a folder of policies needs it, even if it only says version: 1"
		outcome = " (its last version stays in force, but the node will not start again until this is fixed)"
	)
	n := openFolder(t, shopAndBlog.Write(t, t.TempDir()))
	expectNoStart := func(want string) {
		t.Helper()
		_, err := openAlone(t, Config{PolicyFile: n.dir})
		config, ok := errors.AsType[*ConfigError](err)
		if !ok {
			t.Fatalf("the start gives %v", err)
		}
		same(t, "the error of a start", strings.ReplaceAll(config.Err.Error(), n.dir, "DIR"), want)
	}
	n.write("default", invalidVersion)
	n.write("blog", limitedTo(31))
	n.expect("with a broken default.yaml", "blog/user=31 shop/user=20", refusedAPart+broken+outcome)
	expectNoStart(broken)
	n.must(os.Remove(filepath.Join(n.dir, "default.yaml")))
	n.expect("without default.yaml", "blog/user=31 shop/user=20", refusedAPart+missing+outcome)
	expectNoStart(missing)
}

func TestDefaultCannotDropABucketThatAnotherFileShares(t *testing.T) {
	t.Parallel()
	n := openFolder(t, shopAndBlog.With("default", declaresTeam).With("shop", limitedTo(20)+sharesTeam).Write(t, t.TempDir()))
	n.write("default", "version: 1")
	n.write("blog", limitedTo(31))
	n.expect("after the edit", "team=100 blog/user=31 shop/user=20", refusedAPart+
		"DIR/default.yaml would break the namespace shop, so edit that first: "+
		`DIR/shop.yaml:4: default.yaml has no bucket "team"; declare it there`+staysInForce)
	n.write("shop", limitedTo(20))
	n.expect("when no file shares it", "blog/user=31 shop/user=20", "")
}

// openWithWiki returns a node with a clock that the test moves. Only its wiki shares the bucket team.
func openWithWiki(t *testing.T) (folderNode, *testclock.Clock) {
	t.Helper()
	clock := testclock.New()
	dir := shopAndBlog.With("default", declaresTeam).With("wiki", limitedTo(40)+sharesTeam).Write(t, t.TempDir())
	n, err := openAlone(t, Config{PolicyFile: dir, Now: clock.Now})
	if err != nil {
		t.Fatal(err)
	}
	n.policyTimer.stop()
	n.reloadPolicyFiles(false)
	return folderNode{n, t, dir}, clock
}

const (
	withWiki   = "team=100 blog/user=30 shop/user=20 wiki/user=40"
	wikiIsGone = "DIR/wiki.yaml is gone (its last version stays in force; to remove the namespace, restart the node)"
	wikiBlocks = refusedAPart + "DIR/default.yaml would break the namespace wiki, whose file is gone; " +
		"the node drops that namespace once it has had no call for a minute; " + wikiIsGone
)

func TestRemovedNamespaceYieldsToDefaultAfterAMinuteWithoutACall(t *testing.T) {
	t.Parallel()
	n, clock := openWithWiki(t)
	same(t, "a request in the shop", n.take("shop"), "19")
	n.must(os.Remove(filepath.Join(n.dir, "wiki.yaml")))
	n.write("default", "version: 1")
	for _, left := range []string{"39", "38", "37"} {
		same(t, "a request in the wiki", n.take("wiki"), left)
		n.expect("while the wiki gets calls", withWiki, wikiBlocks)
		clock.Advance(59 * time.Second)
		n.expect("59 s after a call", withWiki, wikiBlocks)
	}
	same(t, "a request in the shop, which keeps no other namespace", n.take("shop"), "18")
	clock.Advance(time.Second)
	n.expect("a minute after the last call", "blog/user=30 shop/user=20", "")
	same(t, "the wiki afterwards", n.take("wiki"), `namespace: unknown namespace "wiki"`)
	same(t, "the shop afterwards", n.take("shop"), "17")
	same(t, "the policy that other nodes see", n.Self().Policy, openFolder(t, n.dir).Self().Policy)
}

func TestIdleNamespaceStaysUnlessItsFileIsGoneAndItBlocksDefault(t *testing.T) {
	t.Parallel()
	n, clock := openWithWiki(t)
	clock.Advance(time.Hour)
	n.write("default", "version: 1")
	n.expect("while its file exists", withWiki, refusedAPart+"DIR/default.yaml would break the namespace wiki, so edit that first: "+
		`DIR/wiki.yaml:4: default.yaml has no bucket "team"; declare it there`+staysInForce)
	n.write("default", declaresTeam)
	n.must(os.Remove(filepath.Join(n.dir, "wiki.yaml")))
	n.expect("while it blocks nothing", withWiki, refusedAPart+wikiIsGone)

	same(t, "a request", n.take("wiki"), "39")
	n.limiter.SetPolicy(n.limiter.Policy())
	n.write("default", "version: 1")
	_, err := n.ReloadPolicy()
	same(t, "weir reload fails just after a call", fmt.Sprint(err != nil), "true")
	n.expect("just after a call", withWiki, wikiBlocks)
}

func TestFaultNamesWhatIsLeftAfterANamespaceIsDropped(t *testing.T) {
	t.Parallel()
	const shopIsBroken = "DIR/shop.yaml:1: version is 2; write version: 1" + staysInForce
	n, clock := openWithWiki(t)
	n.must(os.Remove(filepath.Join(n.dir, "wiki.yaml")))
	n.write("default", "version: 1")
	n.write("shop", invalidVersion)
	n.expect("at first", withWiki, strings.Replace(wikiBlocks, wikiIsGone, shopIsBroken+"; "+wikiIsGone, 1))
	clock.Advance(time.Minute)
	n.expect("after a minute", "blog/user=30 shop/user=20", refusedAPart+shopIsBroken)
}

func TestMisnamedFileHasAFaultUntilItIsRenamed(t *testing.T) {
	t.Parallel()
	n := openFolder(t, shopAndBlog.Write(t, t.TempDir()))
	misnamed := filepath.Join(n.dir, "wiki.yml")
	n.must(os.WriteFile(misnamed, []byte(limitedTo(40)), 0o600))
	n.expect("with wiki.yml", "blog/user=30 shop/user=20", refusedAPart+"DIR/wiki.yml is not read; "+
		"name a policy NAME.yaml, where NAME has up to 32 lower-case letters, digits, - and _, beginning with a letter")
	n.must(os.Rename(misnamed, filepath.Join(n.dir, "wiki.yaml")))
	n.expect("with wiki.yaml", "blog/user=30 shop/user=20 wiki/user=40", "")
}

func TestReloadOfTooManyFilesChangesNothing(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "current")
	if err := os.Symlink(shopAndBlog.Write(t, t.TempDir()), dir); err != nil {
		t.Fatal(err)
	}
	n := openFolder(t, dir)
	many := shopAndBlog.With("blog", limitedTo(31))
	for i := len(many); i <= file.MaxFolderFiles; i++ {
		many[fmt.Sprint("team", i)] = "version: 1"
	}
	n.must(os.Symlink(many.Write(t, t.TempDir()), dir+".new"))
	n.must(os.Rename(dir+".new", dir))
	n.expect("afterwards", "blog/user=30 shop/user=20", refusedAll+
		"DIR has 257 policies; keep at most 256, or run a further cluster")
}

// mountFolder does what the kubelet does: it writes a hidden folder, swaps the link ..data, links new files, and removes the
// former folder.
func mountFolder(t *testing.T, dir, version string, files foldertest.Files) {
	t.Helper()
	data := filepath.Join(dir, "..data")
	former, _ := os.Readlink(data) // the first version has none
	files.Write(t, filepath.Join(dir, version))
	err := errors.Join(os.Symlink(version, data+"_tmp"), os.Rename(data+"_tmp", data))
	for namespace := range files {
		name := namespace + ".yaml"
		if linked := os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)); !errors.Is(linked, os.ErrExist) {
			err = errors.Join(err, linked)
		}
	}
	if former != "" {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, former)))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestNodeFollowsTheSwapsOfAMountedConfigMap(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mountFolder(t, dir, "..2026_01_01", shopAndBlog)
	n := openFolder(t, dir)
	n.expect("at the start", "blog/user=30 shop/user=20", "")
	same(t, "the first request", n.take("shop"), "19")

	// Neither of these two edits is valid without the other.
	sharing := shopAndBlog.With("default", declaresTeam).With("shop", limitedTo(20)+sharesTeam).With("wiki", limitedTo(40))
	mountFolder(t, dir, "..2026_01_02", sharing)
	n.expect("after a swap", "team=100 blog/user=30 shop/user=20 wiki/user=40", "")
	mountFolder(t, dir, "..2026_01_03", shopAndBlog.With("wiki", limitedTo(41)))
	n.expect("after the next one", "blog/user=30 shop/user=20 wiki/user=41", "")
	same(t, "the second request", n.take("shop"), "18")
}
