package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// machines is a fleet whose nodes keep their names and snapshots over restarts. Its tests follow the advice of faults.
type machines struct {
	*fleet
	dir string
}

const (
	customers            = 60
	customerWithOverride = 1000
	blockedCustomer      = 1001
	usedUnits            = 5
)

func newMachines(t *testing.T) machines {
	effort.Long(t)
	t.Parallel()
	m := machines{newFleet(t, 0), t.TempDir()}
	m.writeSecret(outputIn(t, ".", nodetest.Program(t), "secret", "new"))
	return m
}

func (m machines) must(err error) {
	m.T.Helper()
	if err != nil {
		m.T.Fatal(err)
	}
}

func (m machines) secret() string        { return filepath.Join(m.dir, "secret") }
func (m machines) snapshot(i int) string { return filepath.Join(m.dir, fmt.Sprint("snapshot", i)) }
func (m machines) moveAside(i int)       { m.must(os.Rename(m.snapshot(i), m.snapshot(i)+".old")) }

func (m machines) writeSecret(text string) { m.must(os.WriteFile(m.secret(), []byte(text), 0o600)) }

// startAlone starts a node as the package does: without a name, seeds or a secret.
func (m machines) startAlone(i int) {
	d := nodetest.Run(m.T, nil, slices.Concat(m.Net.Flags(i, "--snapshot", m.snapshot(i)), m.Args)...)
	d.AwaitReady()
	m.Show(i, d)
}

// startMembers starts nodes as Operations says.
func (m machines) startMembers(nodes ...int) {
	launched := map[int]*nodetest.Process{}
	for _, i := range nodes {
		name := fmt.Sprint("weir-", i)
		launched[i] = m.Launch(i, "--name", name, "--expect", "2", "--secret-file", m.secret(), "--snapshot", m.snapshot(i))
	}
	for i, d := range launched {
		d.AwaitReady()
		m.Show(i, d)
	}
}

// stop ignores the exit status, which is 1 if the node cannot save.
func (m machines) stop(nodes ...int) {
	for _, i := range nodes {
		d := m.Hide(i)
		m.Signal(d, syscall.SIGTERM)
		d.Wait()
	}
}

// command runs a command against a node, and returns its output whatever its exit status.
func (m machines) command(i int, args ...string) string {
	d := nodetest.Run(m.T, nil, append(args, "--timeout", "1m", "--admin", m.Net.At(i, 8081))...)
	d.Wait()
	return strings.ReplaceAll(d.Stdout.String()+d.Stderr.String(), m.dir, "DIR")
}

// faults returns the faults of the cluster by kind.
func (m machines) faults(i int) map[string]string {
	_, body := m.Get(m.Net.At(i, 8081) + "/v1/cluster")
	var status struct{ Faults []struct{ Kind, Text string } }
	m.must(json.Unmarshal([]byte(body), &status))
	texts := map[string]string{}
	for _, f := range status.Faults {
		texts[f.Kind] += strings.ReplaceAll(f.Text, m.dir, "DIR")
	}
	return texts
}

func (m machines) awaitNoFaults(i int) {
	m.T.Helper()
	eventually(m.T, "no node has a fault", func() bool { return len(m.faults(i)) == 0 })
}

// fill gives the cluster counts, an override and a block.
func (m machines) fill(i int) {
	m.Spend(0, customers, usedUnits)
	m.command(i, "override", "set", "--account", fmt.Sprint(customerWithOverride), "--limit", "item::id=7")
	m.command(i, "block", "--account", fmt.Sprint(blockedCustomer), "--for", "1h")
	m.expectAll("at first", i)
}

// awaitMerge waits until each customer has a count, and each node the override and the block.
// A node that starts after the others offers them what its files have.
func (m machines) awaitMerge() {
	m.T.Helper()
	for i := range m.Shown {
		eventually(m.T, "the override and the block have spread", func() bool {
			answers, err := m.Ask(i, true, customerWithOverride)
			return err == nil && answers[0].Buckets[0].Remaining == 7 && m.reasonForBlocked(i) == "blocked"
		})
	}
	eventually(m.T, "the counts are merged", func() bool {
		missing := 0
		m.Each(0, customers, true, func(_ int, a nodetest.Decision) {
			if a.Buckets[0].Remaining == fleetLimit {
				missing++
			}
		})
		return missing == 0
	})
}

func (m machines) expectAll(what string, nodes ...int) {
	m.T.Helper()
	m.Expect(what, 0, customers, fleetLimit-usedUnits)
	m.Expect(what+", the override", customerWithOverride, customerWithOverride+1, 7)
	for _, i := range nodes {
		same(m.T, what+", the block", m.reasonForBlocked(i), "blocked")
	}
}

// reasonForBlocked returns why a node refuses the blocked customer, if it does. It spends nothing.
func (m machines) reasonForBlocked(i int) string {
	request := fmt.Sprintf(`{"route":"GET /items/:id","params":{"id":"1"},"caller":{"account":"%d"},"action":"peek"}`, blockedCustomer)
	_, answer := nodetest.ReadAnswer(m.Send(http.MethodPost, m.Net.At(i, 8080)+"/v1/decide", strings.NewReader(request)))
	return nodetest.Parse[nodetest.Decision](m.T, answer).Reason
}

const (
	loseSnapshot = "move the file aside, which loses the counts and blocks that no other node or backup has; the node then saves again"
	beforeSecret = ", because it was written without a secret. " +
		"To keep its counts, set the hash-key in the --secret-file of all nodes to 32 zeroes. " +
		"But if the cluster already counts under its secret, keep that, and move the file aside"
)

// expectRefusalOfSecret starts a member whose snapshot was written without a secret.
func (m machines) expectRefusalOfSecret(i int) {
	m.T.Helper()
	d := m.Launch(i, "--secret-file", m.secret(), "--snapshot", m.snapshot(i))
	if status := d.Wait(); status != 2 || !strings.Contains(d.Stderr.String(), "weir: --snapshot: cannot use "+m.snapshot(i)+beforeSecret) {
		m.T.Fatalf("the node exits with %d, want 2 and the remedy", status)
	}
}

func TestNodeWithoutASecretGrowsIntoThree(t *testing.T) {
	m := newMachines(t)
	m.startAlone(1)
	m.fill(1)
	backup := filepath.Join(m.dir, "backup")
	m.command(1, "backup", backup)
	m.Leave(1)

	m.startMembers(2, 3)
	m.expectRefusalOfSecret(1)
	_, refusal, _ := strings.Cut(m.command(2, "restore", backup), "the backup ")
	same(t, "a restore", refusal, "was written without a secret. "+
		"Restore it into a new cluster whose --secret-file has a hash-key of 32 zeroes. "+
		"Do not change the hash-key of a cluster whose counts matter, because it would lose them; nothing has changed\n")
	m.stop(2, 3)

	hashKey := regexp.MustCompile(`hash-key: .*`)
	m.writeSecret(hashKey.ReplaceAllString(nodetest.ReadFile(t, m.secret()), "hash-key: "+strings.Repeat("0", 32)))
	m.startMembers(2, 3) // their empty snapshots are replaced, so they do not know that they should await the first node
	m.AwaitAgreement(2, 2, 3)
	m.startMembers(1)
	m.AwaitAgreement(3, 1, 2, 3)
	m.awaitMerge()
	m.awaitNoFaults(1)
	m.expectAll("in the cluster", 1, 2, 3)
	m.Leave(1)
	m.expectAll("without the first node", 2, 3)
}

func TestMachineThatRanWithoutASecretJoinsACluster(t *testing.T) {
	m := newMachines(t)
	m.startAlone(3)
	m.command(3, "block", "--account", "nobody", "--for", "1h")
	m.Leave(3)
	m.startMembers(1, 2)
	m.AwaitAgreement(2, 1, 2)
	m.fill(1)

	m.expectRefusalOfSecret(3)
	m.expectAll("beside the node that does not start", 1, 2)
	m.moveAside(3)
	m.startMembers(3)
	m.AwaitAgreement(3, 1, 2, 3)
	m.awaitNoFaults(3)
	m.expectAll("in the cluster", 1, 2, 3)
}

func TestNodeStartsOnlyAfterChownIfItHasRunAsRoot(t *testing.T) {
	needsRoot(t)
	m := newMachines(t)
	const user = 54321 // it has no name
	// That user must reach the binary, the policy and the snapshot.
	binary := filepath.Join(m.dir, "weir")
	m.must(exec.Command("cp", nodetest.Program(t), binary).Run())
	m.must(exec.Command("chmod", "-R", "a+rX", filepath.Dir(m.dir)).Run())
	m.must(os.Chown(m.dir, user, user))
	launch := func() *nodetest.Process {
		cmd := exec.Command(binary, slices.Concat(m.Net.Flags(1, "--snapshot", m.snapshot(1)), m.Args)...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
		return nodetest.RunCmd(t, cmd)
	}
	const remedy = "Make the user 54321 the owner of all files DIR/snapshot1*, and let it read and write them and their folder"
	m.startAlone(1)
	m.fill(1)
	m.Leave(1)

	for _, suffix := range []string{".estimates", ".notices"} {
		m.must(os.WriteFile(m.snapshot(1)+suffix, nil, 0o600))
	}
	for _, suffix := range []string{".lock", "", ".changes", ".records", ".estimates", ".notices"} {
		d := launch()
		same(t, "the exit status", fmt.Sprint(d.Wait()), "2")
		_, refusal, _ := strings.Cut(strings.ReplaceAll(d.Stderr.String(), m.dir, "DIR"), "open ")
		same(t, "the refusal", refusal, "DIR/snapshot1"+suffix+": permission denied. "+remedy+"\n")
		m.must(os.Chown(m.snapshot(1)+suffix, user, user))
	}
	d := launch()
	d.AwaitReady()
	m.Show(1, d)
	m.awaitNoFaults(1)
	m.expectAll("after chown", 1)
}
