package upgrade

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/foldertest"
	"weir/tests/kit/nodetest"
)

// From 0.23 on a node can serve a folder of policies. So each release has a set of files with the counts, overrides and names of
// namespaces, and a backup with the same state.

var storedFolder = foldertest.Files{
	"default": `version: 1
buckets:
  user: {limit: 10, window: 10d}
  team: {limit: 100, period: month, key: [account], report: true}
`,
	"shop": `version: 1
shared_buckets: [team]
global: {limit: 20, window: 20d, effect: none}
buckets:
  user:    {limit: 10, window: 10d}
  monthly: {limit: 50, period: month, zone: Asia/Tokyo, key: [account], report: true}
  weekly:  {limit: 30, rolling: 7d, key: [account]}
  exports: {limit: 5, hold: 10h, wait: 1m, key: [account]}
allowances:
  invite: {r: {kind: quota, key: account, limit: 6, window: 6d}}
`,
}

// namespacedSample is a request to the namespace with a prefix. The release got it so many times.
type namespacedSample struct {
	prefix, path, fields string
	times                int
	left                 string // what its buckets have left
}

// namespacedSamples has buckets and keys of the same name in both namespaces. The account vip has an override.
var namespacedSamples = []namespacedSample{
	{"", "decide", `"buckets":["user","team"],"caller":{"account":"acme"}`, 1, "9 97"},
	{"/ns/shop", "decide", `"buckets":["user","monthly","weekly","team"],"caller":{"account":"acme"}`, 2, "18 8 48 28 97"},
	{"/ns/shop", "decide", `"buckets":["user","monthly","exports"],"caller":{"account":"vip"}`, 3, "17 37 67 2"},
	{"", "check", `"checks":[{"key":"k","limit":9,"window":"9d"}]`, 4, "5"},
	{"/ns/shop", "check", `"checks":[{"key":"k","limit":9,"window":"9d"}]`, 5, "4"},
	{"/ns/shop", "allowances/invite", `"subject":{"account":"acme"}`, 2, "4"},
}

var namespacedLists = []string{"overrides", "usage", "history?account=vip"}

func TestFilesOfReleasesKeepNamespaces(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		if !s.namespaces {
			continue
		}
		s.lists = namespacedLists
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release+".folder")
			if *record == release {
				s.recordNamespaces(t, data)
			}
			start := func(folder foldertest.Files) *node.Node {
				snapshot := installCopy(t, data+".snapshot", s.suffixes()...)
				return nodetest.Start(t, 1, folder.Policy(t), nil, s.resume(t, snapshot)).Nodes[0]
			}
			s.expectNamespaces(t, start(storedFolder), data)

			// Only the snapshot's note can tell the node which quotas the earlier policy had.
			renamed := storedFolder.With("shop", strings.Replace(storedFolder["shop"], "weekly:", "recent:", 1))
			awaitFault(t, start(renamed).Self().Admin, `"shop/recent" does not find the counts of the running quota "shop/weekly"`)

			backup := nodetest.ReadFile(t, data+".backup")
			created := createdAt(t, backup)
			empty := nodetest.Start(t, 1, storedFolder.Policy(t), nil, func(c *daemon.Config) {
				c.Credentials.Secret = s.files(t, "2d") + "/secret"
				c.Now = func() time.Time { return created }
			}).Nodes[0]
			checked := postBackup(t, empty.Self().Admin, "restore", backup)
			postBackup(t, empty.Self().Admin, "restore?confirm="+checked.ID, backup)
			s.expectNamespaces(t, empty, data)
		})
	}
}

// expectNamespaces checks the counts of all samples, and compares the lists with those of the release.
func (s stored) expectNamespaces(t *testing.T, n *node.Node, data string) {
	t.Helper()
	for _, sample := range namespacedSamples {
		same(t, sample.prefix+" "+sample.fields, sample.peek(t, n.Self().HTTP), sample.left)
	}
	s.expectLists(t, s.fetchLists(t, n.Self().Admin), nodetest.ReadFile(t, data+".lists"))
}

// peek returns what each bucket of the sample has left.
func (s namespacedSample) peek(t *testing.T, api string) string {
	answer := postFields(t, api+s.prefix, s.path, s.fields+`,"action":"peek"`)
	var left []string
	for _, m := range remainingField.FindAllStringSubmatch(answer, -1) {
		left = append(left, m[1])
	}
	return strings.Join(left, " ")
}

// recordNamespaces has the binary set an override, and spend the samples.
func (s stored) recordNamespaces(t *testing.T, data string) {
	n := s.newRecorder(t)
	storedFolder.Write(t, n.policy)
	n.run(func() {
		postFields(t, n.admin, "overrides?by=billing", `"account":"vip","limits":{"shop/user":40,"shop/monthly":70}`)
		for _, sample := range namespacedSamples {
			for range sample.times {
				postFields(t, n.api+sample.prefix, sample.path, sample.fields)
			}
		}
	})
	s.copyFiles(t, n.snapshot, data+".snapshot")
	n.run(func() {
		putFile(t, data+".lists", s.fetchLists(t, n.admin))
		putFile(t, data+".backup", fetch(t, http.MethodGet, n.admin, "backup"))
	})
}
