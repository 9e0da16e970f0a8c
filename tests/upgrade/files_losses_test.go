package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// From 0.23 on, records say that a node has lost its earlier records, or that an edit has replaced a quota. A dismissal ends both, so
// each has a set of files of its own.

const lacksRecords = "lacks the earlier overrides, reported customers and history"

func TestFilesOfReleasesKeepLostRecords(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		if !s.losses {
			continue
		}
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release+".loss.snapshot")
			if *record == release {
				s.recordLoss(t, data)
			}
			awaitFault(t, s.startMember(t, data), lacksRecords)

			// The snapshot says when its newest record was written. Only that shows that the records of this peer are too old.
			one := installCopy(t, data, "", ".changes")
			two := filepath.Join(t.TempDir(), "snapshot")
			putFile(t, two+".records", nodetest.ReadFile(t, data+".records.lost"))
			later := func(c *daemon.Config) { // New records must be younger than the snapshot.
				now := c.Now().Add(time.Minute)
				c.Now = func() time.Time { return now }
			}
			c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, memberPolicy), nil, s.resume(t, one), later, func(c *daemon.Config) {
				c.Name = "two"
				c.Snapshot = two
			})
			admin := c.Add(s.resume(t, one), later).Self().Admin
			same(t, "the peer's override", authorsOf(t, admin, "acme"), "[{ann false}]")
			awaitFault(t, admin, lacksRecords)
		})
	}
}

// recordLoss has the binary set an override, and then start without its records.
func (s stored) recordLoss(t *testing.T, data string) {
	n := s.newRecorder(t)
	putFile(t, n.policy, memberPolicy)
	n.run(func() { postFields(t, n.admin, "overrides?by=ann", `"params":{"org":"acme"},"limits":{"monthly":70}`) })
	putFile(t, data+".records.lost", nodetest.ReadFile(t, n.snapshot+".records"))
	putFile(t, n.snapshot+".records", "")
	n.run(func() { awaitFault(t, n.admin, lacksRecords) })
	s.copyFiles(t, n.snapshot, data)
}

// quotasNamed returns a policy with three reported quotas.
func quotasNamed(first, second, third string) string {
	return fmt.Sprintf(`version: 1
buckets:
  %s: {limit: 50, period: month, key: [params.org], report: true}
  %s: {limit: 50, period: month, key: [params.team], report: true}
  %s: {limit: 50, period: month, key: [params.user], report: true}
`, first, second, third)
}

var lackedQuota = regexp.MustCompile(`lacks the units of the quota \\"(\w+)`)

func TestFilesOfReleasesKeepReplacedQuotas(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		if !s.losses {
			continue
		}
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release+".edit.snapshot")
			if *record == release {
				s.recordEdits(t, data)
			}
			admin := s.startOn(t, installCopy(t, data, s.suffixes()...), quotasNamed("intended", "second", "renamed"))
			awaitFault(t, admin, `"renamed" does not find the counts of the running quota "third"`)
			same(t, "the undone edit is a fault", hasFault(t, admin, "further quota"), false)
			var lacked []string
			for _, m := range lackedQuota.FindAllStringSubmatch(fetch(t, http.MethodGet, admin, "usage"), -1) {
				lacked = append(lacked, m[1])
			}
			slices.Sort(lacked)
			same(t, "the replaced quotas without a dismissal", fmt.Sprint(lacked), "[mistaken third]")
		})
	}
}

// recordEdits has the binary rename three quotas. An operator dismisses the first edit, and undoes the second.
func (s stored) recordEdits(t *testing.T, data string) {
	n := s.newRecorder(t)
	editAndSpend := func(first, second, third string) {
		putFile(t, n.policy, quotasNamed(first, second, third))
		postFields(t, n.admin, "policy/reload", "")
		buckets := fmt.Sprintf(`"buckets":[%q,%q,%q]`, first, second, third)
		postFields(t, n.api, "decide", buckets+`,"params":{"org":"acme","team":"red","user":"7"}`)
		fetch(t, http.MethodGet, n.admin, "usage") // A list makes the node record the names.
	}
	putFile(t, n.policy, quotasNamed("first", "second", "third"))
	n.run(func() {
		editAndSpend("first", "second", "third")
		editAndSpend("intended", "second", "third")
		postFields(t, n.admin, "dismiss", "")
		editAndSpend("intended", "mistaken", "third")
		editAndSpend("intended", "second", "third")
		editAndSpend("intended", "second", "renamed")
	})
	s.copyFiles(t, n.snapshot, data)
}

// hasFault reports whether the text of one of the cluster's faults has the words.
func hasFault(t *testing.T, admin, words string) bool {
	type fault struct{ Text string }
	var view struct{ Faults []fault }
	same(t, "error", json.Unmarshal([]byte(fetch(t, http.MethodGet, admin, "cluster")), &view), nil)
	return slices.ContainsFunc(view.Faults, func(f fault) bool { return strings.Contains(f.Text, words) })
}

func awaitFault(t *testing.T, admin, words string) {
	t.Helper()
	nodetest.Eventually(t, "a fault says "+words, func() bool { return hasFault(t, admin, words) })
}
