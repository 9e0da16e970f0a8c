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

// recordGap fills the names of the binary with refunded strangers, and stops it while the name of a customer waits.
// The binary may remove the strangers first. It then rightly lists the customer, and you must record again.
func (s stored) recordGap(t *testing.T, data string) {
	dir, net := s.files(t, "2d"), nodetest.NewLoopback(t)
	api, admin := net.At(1, 8080), net.At(1, 8081)
	putFile(t, dir+"/policy.yaml", memberPolicy)
	flags := net.Flags(1, "--name", "one", "--snapshot", dir+"/one", "--policy", dir+"/policy.yaml", "--secret-file", dir+"/secret")
	decide := func(org, fields string) string {
		return postFields(t, api, "decide", `"buckets":["monthly"],"params":{"org":"`+org+`"}`+fields)
	}
	node := nodetest.Run(t, nil, append(flags, "--max-buckets", "100")...)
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
		return strings.Contains(fetch(t, http.MethodGet, admin, "usage"), "no further names")
	})
	nodetest.Eventually(t, "the last customer is counted", func() bool { return !strings.Contains(decide("late", ""), `"degraded":true`) })
	if err := node.Cmd.Process.Signal(syscall.SIGTERM); err != nil || node.Wait() != 0 {
		t.Fatal("the node did not stop cleanly:", err)
	}
	s.copyFiles(t, dir+"/one", data+".snapshot")
	nodetest.Run(t, nil, flags...).AwaitReady()
	putFile(t, data+".backup", fetch(t, http.MethodGet, admin, "backup"))
}
