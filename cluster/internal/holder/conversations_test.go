package holder

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/rpc"
)

var rewrite = flag.Bool("rewrite", false, "write the conversations in testdata anew; review the diff")

// conversation records the delivered messages of a harness, except heartbeats, and the changes of roles.
type conversation struct {
	*harness
	began int64
	roles map[string]role
	text  strings.Builder
}

// recordCluster records a cluster in which A is the holder, and B its replica.
func recordCluster(t *testing.T, others ...string) *conversation {
	c := &conversation{harness: newCluster(t, others...), roles: map[string]role{"A": roleHolder, "B": roleReplica}}
	c.began = c.now
	c.text.WriteString("# A is the holder in epoch 1, and B its replica. Heartbeats and messages to stopped nodes are left out.\n")
	c.lose = func(m packet) bool {
		c.noteRoles()
		if AboutPartition(&m.Message) {
			c.note("%s -> %s  %-15s %s", m.from, m.to, messageNames[m.Kind], details(&m.Message))
		}
		return false
	}
	return c
}

// details describes the fields of a message that matter to a reader.
func details(m *rpc.Message) string {
	var parts []string
	add := func(applies bool, text string) {
		if applies {
			parts = append(parts, text)
		}
	}
	has := func(kind rpc.MessageKind, bit uint8) bool { return m.Kind == kind && m.Flags&bit != 0 }
	add(m.Epoch != 0, fmt.Sprint("epoch ", m.Epoch))
	add(!m.Node.IsZero(), "the holder is "+m.Node.Name)
	add(len(m.Words) > 0, fmt.Sprint("words: ", len(m.Words)))
	add(has(update, flagNewCopy), "begin a new copy")
	add(has(update, flagReplica) || has(currentHolder, flagReplica), "you are the replica")
	add(has(updateReceived, flagWantsLease), "I am the owner")
	add(has(mergeReceived, flagLast), "merged")
	if m.Kind == statusReply {
		parts = append(parts, "my role: "+roleNames[m.Flags&^flagReplaced])
	}
	return strings.Join(parts, ", ")
}

func (c *conversation) note(format string, args ...any) {
	fmt.Fprintf(&c.text, "%4d ms  %s\n", (c.now-c.began)/ms, strings.TrimSpace(fmt.Sprintf(format, args...)))
}

func (c *conversation) noteRoles() {
	for _, name := range c.order {
		if r := c.nodes[name].p.role; r != c.roles[name] {
			c.note("%s: %s => %s", name, roleNames[c.roles[name]], roleNames[r])
			c.roles[name] = r
		}
	}
}

func (c *conversation) explain(text string) {
	c.noteRoles()
	fmt.Fprintf(&c.text, "\n# %s\n", text)
}

func (c *conversation) compareWith(file string) {
	c.t.Helper()
	c.noteRoles()
	path := filepath.Join("testdata", file)
	if *rewrite {
		expect(c.t, "writing", os.WriteFile(path, []byte(c.text.String()), 0o600), nil)
	}
	want, err := os.ReadFile(path)
	expect(c.t, "reading", err, nil)
	if got := c.text.String(); got != string(want) {
		c.t.Errorf("the conversation differs from %s; if that is intended, run this test with -rewrite:\n%s", path, got)
	}
}

func TestConversationOfAHandover(t *testing.T) {
	c := recordCluster(t, "B", "C")
	c.explain("A decides a call, and sends the change to its replica.")
	c.take("A", 1, 3)
	c.run(Beat)
	c.explain("A's view makes C the owner. A revokes B before C becomes the replica. C ignores the offer for now.")
	c.view("A", "C", "A", "B")
	c.run(Beat)
	c.explain("C's view agrees. The grant may have been under way for long, so C asks before it decides.")
	c.views("C", "A", "B")
	c.run(200 * time.Millisecond)
	c.explain("B asks about its revoked copy, finds the new holder, and may drop the copy.")
	c.run(2 * checkCopy)
	c.compareWith("handover.txt")
	expect(t, "units", c.units("C", 1), 3)
}

func TestConversationOfACrash(t *testing.T) {
	c := recordCluster(t, "B", "C")
	c.explain("A admits 3 units, and sends them to its replica.")
	c.take("A", 1, 3)
	c.run(Beat)
	c.explain("A admits 2 more, and crashes with them. When A is silent, a failed call makes B take over without a message.")
	c.take("A", 1, 2)
	c.failOver("A", "B")
	c.explain("The view drops A, and B builds a replica. B has skipped epoch 2, which a grant of A may have used.")
	c.views("B", "C")
	c.run(200 * time.Millisecond)
	c.compareWith("crash.txt")
	expect(t, "units", c.units("C", 1), 3)
}

func TestConversationOfAPause(t *testing.T) {
	c := recordCluster(t, "B", "C")
	c.explain("A stands still for 200 ms. Its next call waits until the replica says that it has not taken over.")
	c.nodes["A"].down = true
	c.run(200 * time.Millisecond)
	c.nodes["A"].down = false
	expect(t, "first call", c.call("A", Call{}), Route{Action: Decide})
	c.explain("A admits 3 units, and stands still again. This time a failed call makes B take over.")
	c.take("A", 1, 3)
	c.failOver("A", "B")
	c.noteRoles()
	c.run(Beat)
	c.explain("A resumes, asks, and steps down. It offers the version of its copy, and then sends the copy, which B merges.")
	c.nodes["A"].down = false
	expect(t, "second call", c.call("A", Call{}), Route{Action: Forward, To: id("B")})
	c.explain("A is still the owner. It becomes the replica, and gets the lease back half a second after the takeover.")
	c.run(holdOff)
	c.compareWith("pause.txt")
	expect(t, "units", c.units("A", 1), 3)
}

func TestConversationOfASurvey(t *testing.T) {
	c := recordCluster(t, "B", "C", "D")
	c.explain("Only C's view makes C the owner. C knows no holder, so it asks all nodes. It finds A, and opens nothing.")
	c.view("C", "C", "D", "A", "B")
	c.run(Beat)
	c.explain("A and B crash. C asks again and again, but opens nothing: a silent node may still be the holder.")
	c.nodes["A"].down = true
	c.nodes["B"].down = true
	c.run(600 * time.Millisecond)
	c.explain("The view drops A and B. All living nodes answer, so C opens the partition without its counts, and builds a replica.")
	c.views("C", "D")
	c.run(200 * time.Millisecond)
	c.compareWith("survey.txt")
}
