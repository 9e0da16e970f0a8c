package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// From 0.9 on a record says that a list of usage lacks customers. That takes a full node, so each release has a third set
// of files, and a backup with the same state.

func TestFilesOfReleasesKeepGapsInUsage(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		if !s.gaps {
			continue
		}
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release+".gap")
			if *record == release {
				s.recordGap(t, data)
			}
			expectGap(t, s.startMember(t, data+".snapshot"))

			backup := nodetest.ReadFile(t, data+".backup")
			created := createdAt(t, backup)
			admin := nodetest.Start(t, 1, nodetest.ParsePolicy(t, memberPolicy), nil, func(c *daemon.Config) {
				c.Credentials.Secret = s.files(t, "2d") + "/secret"
				c.Now = func() time.Time { return created }
			}).Nodes[0].Self().Admin
			postBackup(t, admin, "restore?confirm="+postBackup(t, admin, "restore", backup).ID, backup)
			expectGap(t, admin)
		})
	}
}

// From 0.23 on a node records a provisional gap while the name of a customer waits. That gap counts once the node has crashed.
func TestFilesOfReleasesKeepGapsOfCrashes(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		if !s.losses {
			continue
		}
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release+".crash.snapshot")
			if *record == release {
				s.recordCrash(t, data)
			}
			expectGap(t, s.startMember(t, data))
		})
	}
}

// expectGap checks that the running period lacks a customer, whose count is there.
func expectGap(t *testing.T, admin string) {
	t.Helper()
	type list struct {
		Usage      []struct{ Used int }
		Incomplete []string
	}
	read := func(query string) (l list) {
		same(t, query, json.Unmarshal([]byte(fetch(t, http.MethodGet, admin, "usage?"+query)), &l), nil)
		return l
	}
	running := read("above=1")
	same(t, "listed", fmt.Sprint(running.Usage), "[{2}]")
	same(t, "reasons", len(running.Incomplete), 1)
	same(t, "the reason is the gap", strings.Contains(fmt.Sprint(running.Incomplete), `customers of "monthly" were left out`), true)
	same(t, "the previous period", fmt.Sprint(read("previous=true")), "{[] []}")
	same(t, "the customer that was left out", fmt.Sprint(read("param=org=late").Usage), "[{1}]")
}

// recordGap stops the binary while the name of a customer waits.
func (s stored) recordGap(t *testing.T, data string) {
	n := s.newRecorder(t)
	node := n.startWithWaitingName()
	if err := node.Cmd.Process.Signal(syscall.SIGTERM); err != nil || node.Wait() != 0 {
		t.Fatal("the node did not stop cleanly:", err)
	}
	s.copyFiles(t, n.snapshot, data+".snapshot")
	n.run(func() { putFile(t, data+".backup", fetch(t, http.MethodGet, n.admin, "backup")) })
}

// recordCrash kills the binary while the name of a customer waits.
func (s stored) recordCrash(t *testing.T, data string) {
	n := s.newRecorder(t)
	putFile(t, n.snapshot+".changes.damaged", "") // A node with a bad file removes no stranger, so the name keeps waiting.
	node := n.startWithWaitingName()
	nodetest.Eventually(t, "the node has saved the provisional gap", func() bool {
		return strings.Contains(nodetest.ReadFile(t, n.snapshot+".records"), "unless run")
	})
	same(t, "kill", node.Cmd.Process.Kill(), nil)
	node.Wait()
	s.copyFiles(t, n.snapshot, data)
}

// startWithWaitingName starts the binary, fills its names with refunded strangers, and has it count a further customer.
// The binary may remove the strangers first. It then rightly lists the customer, and you must record again.
func (n *recorder) startWithWaitingName() *nodetest.Process {
	t := n.t
	putFile(t, n.policy, memberPolicy)
	decide := func(org, fields string) string {
		return postFields(t, n.api, "decide", `"buckets":["monthly"],"params":{"org":"`+org+`"}`+fields)
	}
	node := nodetest.Run(t, nil, append(n.flags, "--max-buckets", "100")...)
	node.AwaitReady()
	time.Sleep(15 * time.Second) // a node that has just opened its partitions would keep the name beyond the bound
	decide("early", "")
	decide("early", "")
	strangers := 0
	nodetest.Eventually(t, "the names are full", func() bool {
		for range 3 { // a list for each would give a sweep the time to remove them
			strangers++
			decide(fmt.Sprint(strangers), "")
			decide(fmt.Sprint(strangers), `,"action":"refund","undo":["monthly"]`)
		}
		return strings.Contains(fetch(t, http.MethodGet, n.admin, "usage"), "no further names")
	})
	nodetest.Eventually(t, "the last customer is counted", func() bool { return !strings.Contains(decide("late", ""), `"degraded":true`) })
	return node
}
