package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/storage/backupfile"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// backedUpRules takes the window of one bucket, and the calendar of two.
const backedUpRules = `
version: 1
buckets:
  listed:  {limit: 1000, key: [params.org], counts: cost, period: month, report: true}
  monthly: {limit: 1000, key: [params.org], counts: cost, period: month}
  edited:  {limit: 1000, key: [params.org], counts: cost, period: month, report: true%[2]s}
  hidden:  {limit: 1000, key: [params.org], counts: cost, period: month%[2]s}
  fixed:   {limit: 1000, key: [params.org], counts: cost, fixed: 24h}
  rolling: {limit: 1000, key: [params.org], counts: cost, rolling: 24h}
  leaky:   {limit: 1000, key: [params.org], counts: cost, window: %[1]s}
  slots:   {limit: 1000, key: [params.org], hold: 1h}
`

func everyBucket(org string, cost int) string {
	const buckets = `["listed","monthly","edited","hidden","fixed","rolling","leaky","slots"]`
	return fmt.Sprintf(`{"buckets":%s,"params":{"org":%q},"cost":%d}`, buckets, org, cost)
}

// varying matches progress, sizes, and rows without any count.
var varying = regexp.MustCompile(`(?m)^(Writing|Checking|Restoring): .*\n|, \d+ kB|^\w+( +0){4}\n`)

// phases returns the first words of the lines of progress.
func phases(output string) string {
	var words []string
	for _, match := range varying.FindAllStringSubmatch(output, -1) {
		if match[1] != "" {
			words = append(words, match[1])
		}
	}
	return strings.Join(slices.Compact(words), " ")
}

func TestBackupRestoresEverythingIntoACountingCluster(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	clock, file := testclock.New(), filepath.Join(t.TempDir(), "weir.backup")
	edited := fmt.Sprintf(backedUpRules, "2000h", ", starts: 15")
	old := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, fmt.Sprintf(backedUpRules, "1000h", "")), clock)}
	old.run("override set --param org=acme --billing-day 20")
	old.run("override set --param org=gone --limit monthly=1")
	old.run("block --account 666 --for 1h")
	old.Decide(everyBucket("acme", 400))
	old.Decide(everyBucket("plain", 400))
	old.Decide(everyBucket("idle", 400))
	clock.Advance(time.Second)
	old.Nodes[0].Limiter().SetPolicy(nodetest.ParsePolicy(t, edited))
	words := fmt.Sprint(old.Nodes[0].Cluster().LiveCounts())
	out := old.run("backup", file)
	same(t, "progress", phases(out), "Writing")
	same(t, "backup", varying.ReplaceAllString(out, ""), "0 Wrote "+file+"\nblocks: 4, overrides: 2, names: 8, history: 10, buckets: "+words+"\n")
	info, err := os.Stat(file)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Fatal(info, err)
	}

	clock.Advance(time.Second)
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 2, nodetest.ParsePolicy(t, edited), clock)}
	c.Decide(everyBucket("acme", 7))
	c.Decide(everyBucket("plain", 7))
	c.run("override remove --param org=gone")
	c.run("usage") // which writes the names
	const own = "listed=993 monthly=993 edited=993 hidden=993 fixed=993 rolling=993 leaky=993 slots=999"
	same(t, "dry run", c.firstLine("restore --dry-run "+file), "0 The backup of 2026-01-01 00:00 UTC can be restored. Nothing has changed")
	same(t, "after the dry run", c.Left(everyBucket("acme", 0)), own)

	out = c.run("restore", file)
	same(t, "progress", phases(out), "Checking Restoring")
	same(t, "restore", varying.ReplaceAllString(out, ""), `0 Restored the backup of 2026-01-01 00:00 UTC
           MERGED  ALREADY HERE  NEWER HERE  EXPIRED
buckets        `+words+`             0           0        0
blocks          4             0           0        0
overrides       1             0           1        0
names           7             0           1        0
history        10             0           0        0
weir: warning: "hidden" continues the running period of the backup's edited calendar, without the units that this cluster has counted in it so far
`)
	const restored = "listed=593 monthly=593 edited=593 hidden=600 fixed=593 rolling=593 leaky=993 slots=999"
	for range 2 { // nodes
		same(t, "with a billing day", c.Left(everyBucket("acme", 0)), restored)
		same(t, "without one", c.Left(everyBucket("plain", 0)), restored)
		same(t, "only in the backup", c.Left(everyBucket("idle", 0)), "listed=600 monthly=600 edited=600 hidden=600 fixed=600 rolling=600 leaky=600 slots=999")
	}
	same(t, "usage", c.run("usage listed --csv --param org=acme"), `0 bucket,params.org,used,limit,starts,ends
listed,acme,407,1000,2025-12-20T00:00:00Z,2026-01-20T00:00:00Z
`)
	same(t, "blocks", fmt.Sprint(len(c.Nodes[1].Cluster().Blocks())), "4")

	same(t, "again", varying.ReplaceAllString(c.run("restore", file), ""), `0 Restored the backup of 2026-01-01 00:00 UTC
           MERGED  ALREADY HERE  NEWER HERE  EXPIRED
buckets         0            `+words+`           0        0
blocks          0             4           0        0
overrides       0             1           1        0
names           0             7           1        0
history         0            10           0        0
`)
	same(t, "after that", c.Left(everyBucket("plain", 0)), restored)
}

// emptyBackup returns a file without contents.
func emptyBackup(t *testing.T, incomplete ...string) string {
	var file strings.Builder
	if err := backupfile.NewWriter(&file, backupfile.Head{ID: "ID"}).Close(backupfile.End{Incomplete: incomplete}); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func TestOnlyACompleteBackupReplacesAFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, whole, lacking := filepath.Join(dir, "b"), emptyBackup(t), emptyBackup(t, "a cause\x1b")
	backUp := func(answer string) string {
		node := fakeNode(t, func(string) (int, string) { return http.StatusOK, answer })
		status, stdout, stderr := command("backup", file, "--admin", node)
		entries, _ := os.ReadDir(dir)
		out := strings.NewReplacer(dir+"/", "", node, "NODE").Replace(stdout + stderr)
		return fmt.Sprint(status, " ", entries, " ", varying.ReplaceAllString(out, ""))
	}
	const cause = "weir: the backup is incomplete: a cause\\u001b\n"
	same(t, "incomplete", backUp(lacking), "1 [- b] Wrote b\n\n"+cause)
	same(t, "complete", backUp(whole), "0 [- b] Wrote b\n\n")
	same(t, "cut", backUp(lacking[:len(lacking)-1]), "2 [- b] weir: NODE: the backup is damaged: its end is missing\n")
	same(t, "incomplete again", backUp(lacking), "1 [- b - b.incomplete] Wrote b.incomplete\n\n"+cause)
	kept, _ := os.ReadFile(file)
	same(t, "the file", string(kept), whole)
}

func TestBackupToStandardOutputHasNothingElse(t *testing.T) {
	t.Parallel()
	whole := emptyBackup(t)
	node := fakeNode(t, func(string) (int, string) { return http.StatusOK, whole })
	expect(t, exitOK, whole, "Wrote the backup, 1 kB\n\n", "backup", "-", "--admin", node)
}

func TestRestoreSendsNoDamagedFile(t *testing.T) {
	t.Parallel()
	node := fakeNode(t, func(request string) (int, string) {
		same(t, "request", request, emptyBackup(t))
		return http.StatusNotFound, ""
	})
	damaged := strings.Replace(emptyBackup(t), "ID", "IE", 1)
	for content, want := range map[string]string{
		damaged: "the backup is damaged near byte 14; nothing has changed. Restore an intact copy, or else an earlier backup\n",
		"weir backup 2\n": "the backup has a version that this release cannot read; nothing has changed. " +
			"Use the release that wrote it, for this command and for the nodes\n",
	} {
		file := writeTemp(t, content)
		expect(t, exitUsage, "", "weir: "+file+": "+want, "restore", file, "--admin", node)
	}
}

func TestBackupAndRestoreTakeSeveralAddresses(t *testing.T) {
	t.Parallel()
	whole, file := emptyBackup(t), filepath.Join(t.TempDir(), "b")
	node := fakeNode(t, func(request string) (int, string) {
		if request == "" {
			return http.StatusOK, whole
		}
		return http.StatusOK, `{"id":"ID"}`
	})
	for _, name := range []string{"backup", "restore"} {
		status, _, stderr := command(name, file, "--admin", refusingAddress(t)+","+node)
		same(t, name, fmt.Sprint(status, varying.ReplaceAllString(stderr, "")), "0")
	}
}

func TestRestoreAsksForReportsOfProgress(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		same(t, "Prefer", r.Header.Get("Prefer"), "processing")
		w.WriteHeader(http.StatusProcessing)
		fmt.Fprint(w, `{"id":"ID"}`)
	}))
	defer node.Close()
	status, _, stderr := command("restore", writeTemp(t, emptyBackup(t)), "--admin", node.URL)
	same(t, "result", fmt.Sprint(status, varying.ReplaceAllString(stderr, "")), "0")
}

func TestErrorsNameTheChosenOfSeveralAddresses(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" {
			http.NotFound(w, r)
		}
	}))
	defer node.Close()
	file := writeTemp(t, emptyBackup(t))
	for _, args := range [][]string{{"backup", "-"}, {"restore", file}, {"usage"}, {"policy", "preview", writeTemp(t, "version: 1")}} {
		_, _, stderr := command(append(args, "--admin", refusingAddress(t)+","+node.URL)...)
		named, _, _ := strings.Cut(varying.ReplaceAllString(stderr, ""), ": HTTP 404")
		same(t, args[0], named, "weir: "+node.URL)
	}
}

func TestBackupFollowsALinkToAnotherFileSystem(t *testing.T) {
	t.Parallel()
	other, err := os.MkdirTemp("/dev/shm", "")
	if err != nil { // the rest still applies
		other = t.TempDir()
	}
	defer os.RemoveAll(other)
	link, target := filepath.Join(t.TempDir(), "b"), filepath.Join(other, "b")
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ answer, file string }{{emptyBackup(t), target}, {emptyBackup(t, "a cause"), link + ".incomplete"}} {
		command("backup", link, "--admin", fakeNode(t, func(string) (int, string) { return http.StatusOK, c.answer }))
		written, _ := os.ReadFile(c.file)
		same(t, c.file, string(written), c.answer)
	}
}
