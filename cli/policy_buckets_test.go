package cli

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/foldertest"
	"weir/tests/kit/nodetest"
)

// checkBuckets runs weir policy check --buckets on one of the files, or on their folder. It separates the columns by bars.
func checkBuckets(t *testing.T, name string, files foldertest.Files) string {
	t.Helper()
	status, stdout, stderr := command("policy", "check", "--buckets", filepath.Join(folderWith(t, files), name))
	if status != 0 {
		t.Fatal(stderr)
	}
	rows := regexp.MustCompile(`(?s)^.*COUNT ON\n`).ReplaceAllString(stdout, "\n")
	return regexp.MustCompile(`  +`).ReplaceAllString(rows, " | ")
}

// folderWith writes a folder of policies, each of which begins with its version.
func folderWith(t *testing.T, files foldertest.Files) string {
	t.Helper()
	for namespace, text := range files {
		files[namespace] = "version: 1\n" + text
	}
	return files.Write(t, t.TempDir())
}

func TestCheckSaysHowEachBucketIsTreated(t *testing.T) {
	const rules = `global: {limit: 50, window: 1s}
buckets:
  minute:  {limit: 60, window: 1m, key: [account]}
  hourly:  {limit: 100, window: 1h, key: [ip64]}
  abuse:   {limit: 100, window: 1h, key: [anonymous], block_for: 1d}
  monthly: {limit: 5000, period: month, key: [params.org, route], report: true}
  plans:   {limit: 5, window: 1h, key: [], refund_on: 5xx, flags: {PRO: {limit: 900, window: 1d}}}
  "jobs::org": {limit: 2, hold: 1d, key: [ip]}
routes:
  GET /a/:org: [minute, monthly]
  GET /b/:org: [minute, hourly, plans]
  GET /c/:org: ["jobs::org", hourly, abuse, monthly]
  GET /d/:org: [minute, "hourly?slow", monthly]
  GET /e/:org: [{minute: 0}, monthly]
`
	same(t, "rows", checkBuckets(t, "limits.yaml", foldertest.Files{"limits": rules}), `
global | account and credential, or address | optional | are approximated | "GET /a/:org", "GET /c/:org", "GET /d/:org" and 1 more
minute | account | optional | are approximated | "GET /a/:org" and "GET /d/:org"
hourly | ip64 | optional | are approximated | no route
abuse | anonymous | needed | are approximated | "GET /c/:org"
monthly | route; params.org | needed | pass uncounted | no route
plans | nothing: all share one count | needed | are approximated, but pass uncounted with PRO | no route
jobs::org | ip; params.org | optional | get slots from a reserve | no route
`)
}

func TestCheckFollowsTheModeOfEachFileThatSharesABucket(t *testing.T) {
	const site = "shared_buckets: [daily]\nbuckets: {user: {limit: 5, window: 1s, key: [ip]}}\nroutes: {GET /: [daily, user]}\n"
	for onFull, want := range map[string]string{"refuse": "are refused", "admit": "pass uncounted"} {
		files := foldertest.Files{
			"default": "buckets: {daily: {limit: 100, period: day, key: [ip]}}\non_full: " + onFull,
			"blog":    site,
			"shop":    site + "mode: in_order",
		}
		same(t, onFull, checkBuckets(t, "", files), fmt.Sprintf(`
daily | ip | needed | %[1]s | "shop: GET /"
blog/user | ip | optional | %[1]s | no route
shop/user | ip | optional | %[1]s | no route
`, want))
	}
}

func TestCheckOfOneFileKnowsConditionsAndTheClustersSetting(t *testing.T) {
	files := foldertest.Files{"default": "on_full: refuse", "shop": `buckets:
  user:   {limit: 100, window: 1m, key: [ip]}
  hourly: {limit: 100, window: 1h, key: [ip]}
  burst:  {limit: 5, window: 1m, key: [ip]}
  trial:  {limit: 5, window: 1h, key: [ip], enforce: false}
routes: {GET /: ["user?a", "hourly?b", "burst?c", trial]}`}
	same(t, "rows", checkBuckets(t, "shop.yaml", files), `
user | ip | optional | are refused | "GET /"
hourly | ip | optional | are refused | no route
burst | ip | optional | are refused | no route
trial | ip | optional | pass uncounted | no route
`)
}

func TestManualShowsWhatCheckSaysOfBuckets(t *testing.T) {
	_, blocks := nodetest.ReadPage(t, "../docs/routes.md")
	at := slices.IndexFunc(blocks, func(b nodetest.CodeBlock) bool { return b.Language == "console" })
	dir := folderWith(t, foldertest.Files{"limits": strings.TrimPrefix(blocks[at-1].Text, "version: 1\n")})
	_, stdout, stderr := command("policy", "check", "--buckets", filepath.Join(dir, "limits.yaml"))
	same(t, "output", "$ weir policy check --buckets limits.yaml\n"+stderr+strings.TrimPrefix(stdout, dir+"/"), blocks[at].Text)
}
