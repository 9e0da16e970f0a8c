package system

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

const quotaPolicy = "version: 1\nbuckets: {monthly: {limit: 50, period: month, starts: %d, key: [params.org], report: true}}\n"

// billing is three machines with a reported quota, one override and one customer.
type billing struct {
	machines
	policy   string
	startDay int // of the quota's months
}

func newBilling(t *testing.T) billing {
	b := billing{machines: newMachines(t), startDay: time.Now().AddDate(0, 0, 14).Day()}
	b.policy = filepath.Join(b.dir, "policy.yaml")
	b.Args = []string{"--policy", b.policy, "--forward-timeout", "5s"}
	b.writePolicy("monthly")
	b.startMembers(1, 2, 3)
	b.AwaitAgreement(3, 1, 2, 3)
	b.command(1, "override", "set", "--param", "org=acme", "--limit", "monthly=70")
	for range 3 {
		nodetest.PostFields(t, b.Net.At(1, 8080), "decide", `"buckets":["monthly"],"params":{"org":"acme"}`)
	}
	b.awaitHealth("at first", healthy)
	return b
}

// writePolicy gives the quota a name. Its month cannot end during the test.
func (b billing) writePolicy(name string) {
	text := fmt.Sprintf(quotaPolicy, b.startDay)
	nodetest.PutFile(b.T, b.policy+".new", strings.Replace(text, "monthly", name, 1))
	b.must(os.Rename(b.policy+".new", b.policy))
}

const healthy = "faults [], status 0, usage 0, acme 3 of 70"

// health returns the kinds of faults at the first node, the exit statuses of weir status and weir usage, and acme's row.
func (b billing) health() string {
	run := func(args ...string) (status int, output string) {
		d := nodetest.Run(b.T, nil, append(args, "--timeout", "1m", "--admin", b.Net.At(1, 8081))...)
		return d.Wait(), d.Stdout.String()
	}
	status, _ := run("status")
	usage, output := run("usage", "--json")
	var list struct{ Usage []struct{ Used, Limit int } }
	b.must(json.Unmarshal([]byte(output), &list))
	row := "unlisted"
	if len(list.Usage) > 0 {
		row = fmt.Sprint(list.Usage[0].Used, " of ", list.Usage[0].Limit)
	}
	return fmt.Sprintf("faults %v, status %d, usage %d, acme %s", slices.Sorted(maps.Keys(b.faults(1))), status, usage, row)
}

func (b billing) awaitHealth(what, want string) {
	b.T.Helper()
	var last string
	defer func() { b.T.Log(what, ": ", last) }()
	eventually(b.T, what+": "+want, func() bool {
		last = b.health()
		return last == want
	})
}

func (b billing) stopAndRemoveRecords(nodes ...int) {
	b.stop(1, 2, 3)
	for _, i := range nodes {
		b.must(os.Remove(b.snapshot(i) + ".records"))
	}
}

func TestRecordsThatAllNodesHaveLostAreAFaultUntilDismissed(t *testing.T) {
	b := newBilling(t)
	backup := filepath.Join(b.dir, "backup")
	b.command(1, "backup", backup)
	b.command(1, "override", "set", "--param", "org=later", "--limit", "monthly=9")
	b.stopAndRemoveRecords(1, 2, 3)
	b.startMembers(1, 2, 3)
	same(t, "the fault is there once the node is ready", fmt.Sprint(b.faults(1)["records"] != ""), "true")
	b.awaitHealth("without the files", "faults [records], status 1, usage 1, acme unlisted")

	b.stop(1, 2, 3)
	b.startMembers(1, 2, 3)
	b.awaitHealth("after a further restart", "faults [records], status 1, usage 1, acme unlisted")

	b.command(2, "restore", backup)
	b.awaitHealth("after the restore of an outdated backup", "faults [records], status 1, usage 1, acme 3 of 70")
	b.command(3, "dismiss")
	same(t, "right after weir dismiss", b.health(), healthy)
}

func TestRecordsThatAPeerSuppliesAreNoFault(t *testing.T) {
	b := newBilling(t)
	b.stopAndRemoveRecords(1, 2)
	b.startMembers(1, 2)
	same(t, "the fault before node 3 starts", fmt.Sprint(b.faults(1)["records"] != ""), "true")
	b.startMembers(3)
	b.awaitHealth("with node 3", healthy)

	b.stop(1)
	b.must(os.Remove(b.snapshot(1) + ".records"))
	b.startMembers(1)
	same(t, "the fault beside running peers", b.faults(1)["records"], "")
	b.awaitHealth("beside running peers", healthy)
}

func TestPeerThatHadStoppedEarlierSuppliesNoRecords(t *testing.T) {
	b := newBilling(t)
	b.stop(3)
	b.command(1, "override", "set", "--param", "org=later", "--limit", "monthly=9")
	b.stop(1, 2)
	for i := 1; i <= 2; i++ {
		b.must(os.Remove(b.snapshot(i) + ".records"))
	}
	b.startMembers(1, 2, 3)
	b.awaitHealth("with the outdated peer", "faults [records], status 1, usage 1, acme 3 of 70")
	b.stop(1)
	b.startMembers(1) // a start looks at all records again
	same(t, "the fault stays", fmt.Sprint(b.faults(1)["records"] != ""), "true")
}

func TestSnapshotsThatAreGoneAreALossOnlyIfNoPeerHasTheCounts(t *testing.T) {
	b := newBilling(t)
	b.stop(2)
	b.must(os.Remove(b.snapshot(2)))
	b.startMembers(2)
	b.awaitHealth("without one file", healthy)

	b.stop(1, 2, 3)
	for i := 1; i <= 3; i++ {
		b.must(os.Remove(b.snapshot(i)))
	}
	b.startMembers(1, 2, 3)
	b.awaitHealth("without all of them", "faults [lost], status 1, usage 1, acme 0 of 70")
	b.command(1, "dismiss")
	b.awaitHealth("after weir dismiss", "faults [], status 0, usage 0, acme 0 of 70")
}

func TestReplacedQuotaIsAFaultUntilChangedBackOrDismissed(t *testing.T) {
	b := newBilling(t)
	b.command(1, "override", "remove", "--param", "org=acme") // it would be inert
	const restored, replaced = "faults [], status 0, usage 0, acme 3 of 50", "faults [replaced_quota], status 1, usage 1, acme unlisted"
	b.writePolicy("montly")
	b.awaitHealth("after a reload", replaced)
	text, _, _ := strings.Cut(b.faults(1)["replaced_quota"], " at ")
	same(t, "the fault", text, `has a policy whose bucket "montly" does not find the counts of the running quota `+
		`"monthly" (period: month, key: [params.org]), so all its customers have begun anew. To bring their counts back, `+
		`change the policy back. If you have intended the edit, run weir dismiss; otherwise this ends`)
	b.writePolicy("monthly")
	b.awaitHealth("changed back", restored)

	b.stop(1, 2, 3)
	b.writePolicy("plan")
	b.startMembers(1, 2)
	eventually(t, "a start reports the edit", func() bool { return b.faults(1)["replaced_quota"] != "" })
	b.command(2, "dismiss")
	same(t, "right after weir dismiss", b.faults(1)["replaced_quota"], "")
	b.startMembers(3)
	same(t, "at the node that was down meanwhile", b.faults(3)["replaced_quota"], "")
	b.awaitHealth("with all nodes", "faults [], status 0, usage 0, acme unlisted")
}

func TestCommandRefusesASecondRestore(t *testing.T) {
	b := newBilling(t)
	backup := filepath.Join(b.dir, "backup")
	b.command(1, "backup", backup)
	content, restore := nodetest.ReadFile(t, backup), b.Net.At(1, 8081)+"/v1/restore"
	_, checked := nodetest.ReadAnswer(b.Send(http.MethodPost, restore, strings.NewReader(content)))
	var file struct{ ID string }
	b.must(json.Unmarshal([]byte(checked), &file))

	// The first restore lasts until its upload ends.
	upload, sender := io.Pipe()
	first := make(chan int)
	go func() {
		status, _ := nodetest.ReadAnswer(b.Send(http.MethodPost, restore+"?confirm="+file.ID, upload))
		first <- status
	}()
	_, err := io.WriteString(sender, content[:len(content)-1])
	b.must(err)
	eventually(t, "the first restore runs", func() bool {
		return strings.Contains(b.command(1, "purge", "--dry-run"), "a restore is running")
	})
	for _, node := range []int{1, 2} {
		_, refusal, _ := strings.Cut(b.command(node, "restore", backup), "HTTP ")
		same(t, "the second restore", refusal, `409: node "weir-1" is running another restore; wait until that has ended; `+
			"a part may be restored, and repeating the command is harmless\n")
	}
	_, err = io.WriteString(sender, content[len(content)-1:])
	b.must(errors.Join(err, sender.Close()))
	same(t, "the first restore", fmt.Sprint(<-first), "200")
	b.awaitHealth("afterwards", healthy)
}
