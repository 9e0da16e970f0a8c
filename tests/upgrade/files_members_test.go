package upgrade

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// From 0.6 on FILE.changes has the roll of members, and the records say whether an author is the name of a token. That
// takes two nodes and tokens, so each release has a second set of files: those of node one, killed together with node two.

const memberPolicy = "version: 1\nbuckets: {monthly: {limit: 50, period: month, key: [params.org], report: true}}\n"

func TestSnapshotsOfReleasesKeepMembersAndAuthors(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		if !s.roll {
			continue
		}
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release+".member.snapshot")
			if *record == release {
				s.recordMember(t, data)
			}
			admin := s.startMember(t, data)

			fault, _, _ := strings.Cut(faultsAt(t, admin), ",")
			same(t, "fault", fault, "absent: two has not returned since the cluster stopped")
			same(t, "with a named token", authorsOf(t, admin, "named"), "[{billing true}]")
			same(t, "with an unnamed token", authorsOf(t, admin, "unnamed"), "[{ann false}]")
		})
	}
}

// startMember runs a current node on a copy of the files, at the time of the snapshot. It returns the admin address.
func (s stored) startMember(t *testing.T, data string) string {
	return s.startOn(t, installCopy(t, data, s.suffixes()...), memberPolicy)
}

// startOn runs a current node on a snapshot and the files beside it, at the time of the snapshot. It returns the admin address.
func (s stored) startOn(t *testing.T, snapshot, policy string) string {
	return nodetest.Start(t, 1, nodetest.ParsePolicy(t, policy), nil, s.resume(t, snapshot)).Nodes[0].Self().Admin
}

// resume returns the settings of the node "one" that has written a snapshot, with a clock that stands at the time of that snapshot.
func (s stored) resume(t *testing.T, snapshot string) func(*daemon.Config) {
	const wallClockAt = 36 // see package snapshot
	saved := binary.BigEndian.Uint64([]byte(nodetest.ReadFile(t, snapshot)[wallClockAt:]))
	return func(c *daemon.Config) {
		c.Name = "one"
		c.Snapshot = snapshot
		c.Credentials.Secret = s.files(t, "2d") + "/secret"
		c.Now = func() time.Time { return time.Unix(0, int64(saved)) }
	}
}

// authorsOf returns the author of each override of an organisation, and whether it is verified.
func authorsOf(t *testing.T, admin, org string) string {
	var list struct {
		Overrides []struct {
			By       string
			Verified bool
		}
	}
	if err := json.Unmarshal([]byte(fetch(t, http.MethodGet, admin, "overrides?param=org="+org)), &list); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(list.Overrides)
}

// recordMember has the binary form a cluster of two, and set an override with each kind of token.
func (s stored) recordMember(t *testing.T, data string) {
	dir, net := s.files(t, "2d"), nodetest.NewLoopback(t)
	putFile(t, dir+"/policy.yaml", memberPolicy)
	putFile(t, dir+"/tokens", "admin a-token-that-is-named billing\nadmin a-token-that-is-unnamed\n")
	var nodes []*nodetest.Process
	for i, name := range []string{"one", "two"} {
		flags := net.Flags(i+1, "--name", name, "--join", net.At(1, 7946), "--snapshot", dir+"/"+name,
			"--policy", dir+"/policy.yaml", "--secret-file", dir+"/secret", "--tokens-file", dir+"/tokens")
		nodes = append(nodes, nodetest.Run(t, nil, flags...))
		nodes[i].AwaitReady()
	}
	for _, org := range []string{"named", "unnamed"} {
		putFile(t, dir+"/token", "a-token-that-is-"+org)
		set := nodetest.Run(t, nil, "override", "set", "--token-file", dir+"/token",
			"--admin", net.At(1, 8081), "--param", "org="+org, "--limit", "monthly=70", "--by", "ann")
		if status := set.Wait(); status != 0 {
			t.Fatalf("weir override set exits with %d", status)
		}
	}
	nodetest.Eventually(t, "node one has saved the roll", func() bool {
		return strings.Contains(nodetest.ReadFile(t, dir+"/one.changes"), `"members":["two"]`)
	})
	for _, node := range nodes {
		if err := node.Cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		node.Wait()
	}
	s.copyFiles(t, dir+"/one", data)
}

// installCopy copies recorded files into a new directory, and returns the path of their snapshot there.
func installCopy(t *testing.T, data string, suffixes ...string) string {
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	copySuffixes(t, data, snapshot, suffixes...)
	return snapshot
}

// copyFiles copies a snapshot with the files that belong to it.
func (s stored) copyFiles(t *testing.T, from, to string) {
	copySuffixes(t, from, to, s.suffixes()...)
}

func copySuffixes(t *testing.T, from, to string, suffixes ...string) {
	for _, suffix := range suffixes {
		putFile(t, to+suffix, nodetest.ReadFile(t, from+suffix))
	}
}
