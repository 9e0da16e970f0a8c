package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// From 0.22 on, FILE.estimates has the units of keys for which a node had no room. That takes a full node, so each release
// has a fourth set of files.

// estimatesPolicy has the one edit that the manual demands of an earlier policy: its lockout states cleared_by_succeed. Releases 0.22 and
// 0.23 wrote their files without that field, so the tests also show that the edit keeps the counts.
const estimatesPolicy = `version: 1
buckets:
  user: {limit: 8, window: 20h}
  login: {limit: 5, window: 20h, key: [params.id]}
  tokens: {limit: 1000, window: 10h, counts: cost, key: [params.id]}
  month: {limit: 50, period: month, key: [params.id]}
  fixed: {limit: 7, fixed: 12h, key: [params.id]}
  rolling: {limit: 9, rolling: 6h, key: [params.id]}
allowances:
  quota: {r: {kind: quota, key: email, limit: 6, window: 5h}}
  lockout: {r: {kind: lockout, key: email, limit: 4, window: 7h, cleared_by_succeed: false}}
  cooldown: {r: {kind: cooldown, key: email, window: 8h}}
`

// estimatedSamples has a request for each kind of estimate, how often the release got it, and the units that remain.
var estimatedSamples = []struct {
	sample
	times     int
	remaining string
}{
	{sample{"decide", `"buckets":["user"],"caller":{"account":"victim"}`, ""}, 2, "6"},
	{sample{"decide", `"buckets":["login"],"params":{"id":"victim"}`, ""}, 3, "2"},
	{sample{"decide", `"buckets":["tokens"],"params":{"id":"victim"}`, `,"cost":300`}, 2, "400"},
	{sample{"decide", `"buckets":["month"],"params":{"id":"victim"}`, ""}, 11, "39"},
	{sample{"decide", `"buckets":["fixed"],"params":{"id":"victim"}`, ""}, 4, "3"},
	{sample{"decide", `"buckets":["rolling"],"params":{"id":"victim"}`, ""}, 2, "7"},
	{sample{"allowances/quota", `"subject":{"email":"ann@example.com"}`, ""}, 1, "5"},
	{sample{"allowances/lockout", `"subject":{"email":"ann@example.com"}`, `,"action":"fail"`}, 3, "1"},
	{sample{"allowances/cooldown", `"subject":{"email":"ann@example.com"}`, ""}, 1, "0"},
}

// creditedSamples has the keys that have given units back, which FILE.estimates stores from 0.23 on. Each of the steps is the
// further fields of one request.
var creditedSamples = []struct {
	fields    string
	steps     []string
	remaining string
}{
	{`"buckets":["login"],"params":{"id":"refunded"}`, []string{"", "", "", `,"action":"refund"`}, "3"},
	{`"buckets":["month"],"params":{"id":"reset"}`, []string{"", "", "", `,"action":"reset"`, ""}, "49"},
	{`"buckets":["tokens"],"params":{"id":"debtor"}`, []string{`,"action":"charge","cost":5000`, `,"action":"refund","cost":4300`}, "300"},
	// These 20 units are too many for the key's first cells, so they also pin the layout of the further ones.
	{
		`"buckets":["fixed"],"params":{"id":"debtor"}`,
		slices.Concat(slices.Repeat([]string{`,"action":"charge"`}, 20), slices.Repeat([]string{`,"action":"refund"`}, 16)), "3",
	},
}

func TestFilesOfReleasesKeepEstimates(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		if !s.estimates {
			continue
		}
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release+".full.snapshot")
			if *record == release {
				s.recordEstimates(t, data)
			}
			admin := s.startOn(t, installCopy(t, data, "", ".changes", ".estimates"), estimatesPolicy)
			withoutEstimates := s.startOn(t, installCopy(t, data, "", ".changes"), estimatesPolicy)
			for _, e := range estimatedSamples {
				same(t, e.path+" "+e.fields, remainingOf(t, admin, e.sample), e.remaining)
				same(t, "only FILE.estimates has the units of "+e.fields, remainingOf(t, withoutEstimates, e.sample) != e.remaining, true)
			}
			if !s.credits {
				return
			}
			for _, c := range creditedSamples {
				same(t, c.fields, remainingOf(t, admin, sample{"decide", c.fields, ""}), c.remaining)
			}
		})
	}
}

var remainingField = regexp.MustCompile(`"remaining":(\d+)`)

// remainingOf returns the units that the only count of a sample has left.
func remainingOf(t *testing.T, admin string, s sample) string {
	t.Helper()
	if operation, ok := strings.CutPrefix(s.path, "allowances/"); ok {
		s.fields += `,"operation":"` + operation + `"`
	}
	answer := postFields(t, admin, "inspect", s.fields)
	found := remainingField.FindStringSubmatch(answer)
	if found == nil {
		t.Fatalf("%s has no count", answer)
	}
	return found[1]
}

// recordEstimates fills the binary, and then has it spend the samples.
func (s stored) recordEstimates(t *testing.T, data string) {
	n := newSmallNode(t)
	n.flags = append(n.flags, "--name", "one", "--secret-file", s.files(t, "2d")+"/secret")
	n.run(nodetest.Program(t), func(*nodetest.Process) {
		n.fill()
		for _, e := range estimatedSamples {
			for range e.times {
				postFields(t, n.api, e.path, e.fields+e.spend)
			}
		}
		for _, c := range creditedSamples {
			for _, step := range c.steps {
				postFields(t, n.api, "decide", c.fields+step)
			}
		}
	})
	copySuffixes(t, n.snapshot, data, "", ".changes", ".estimates")
}

func TestEstimatesOutlastARestartAndTheirDamageLosesNoCount(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	n, program := newSmallNode(t), nodetest.Program(t)
	n.run(program, n.beginLogins)
	n.run(program, func(*nodetest.Process) {
		same(t, "a key with a count", n.logins("known", 9), 3)
		same(t, "a key without room", n.logins("victim", 9), 2)
	})

	saved := []byte(nodetest.ReadFile(t, n.snapshot+".estimates"))
	saved[len(saved)/2]++
	same(t, "damage", os.WriteFile(n.snapshot+".estimates", saved, 0o600), nil)
	n.run(program, func(node *nodetest.Process) {
		same(t, "the counts beside a damaged file", n.logins("known", 9), 0)
		nodetest.Eventually(t, "the log names it", func() bool { return strings.Contains(node.Stderr.String(), "cannot load the estimates") })
	})
	_, err := os.Stat(n.snapshot + ".estimates")
	same(t, "the damaged file is gone", os.IsNotExist(err), true)
}

// switchWithEstimates has the two versions take turns on the files of a full node. Each must find what the other has counted.
func switchWithEstimates(t *testing.T, old, current version) {
	n := newSmallNode(t)
	n.run(current.binary, n.beginLogins)
	n.run(old.binary, func(*nodetest.Process) {
		same(t, "the release has the counts", n.logins("known", 9), 3)
		same(t, "the release has the estimates", n.logins("victim", 9), 2)
		same(t, "a further key without room", n.logins("late", 1), 1)
	})
	n.run(current.binary, func(*nodetest.Process) {
		same(t, "the first key without room", n.logins("victim", 9), 0)
		same(t, "the further key", n.logins("late", 9), 4)
	})
}

func TestRefundsOfEstimatesOutlastARestart(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	n, program := newSmallNode(t), nodetest.Program(t)
	n.run(program, n.beginLogins)
	n.run(program, func(*nodetest.Process) { n.refund("victim", 2) })
	n.run(program, func(*nodetest.Process) { same(t, "after two of three units were refunded", n.logins("victim", 3), 3) })
	n.run(program, func(*nodetest.Process) { same(t, "after those refunds were spent", n.logins("victim", 9), 1) })
}

// switchWithCredits has the two versions take turns on estimates with refunds. Each must find the other's units and refunds. The flood
// fills several grids for one limit.
func switchWithCredits(t *testing.T, old, current version) {
	n := newSmallNode(t)
	n.run(current.binary, func(node *nodetest.Process) {
		n.beginLogins(node)
		n.refund("victim", 2)
		n.askAboutFlood("take", 4000)
	})
	n.run(old.binary, func(*nodetest.Process) {
		same(t, "the release has every unit of the flood", n.floodWithUnits(4000), 4000)
		same(t, "the release has the refunds", n.logins("victim", 9), 4)
		same(t, "a key without refunds", n.logins("late", 9), 5)
		n.refund("late", 2)
	})
	n.run(current.binary, func(*nodetest.Process) {
		same(t, "every unit of the flood is still there", n.floodWithUnits(4000), 4000)
		same(t, "the refunds that the release has spent", n.logins("victim", 9), 0)
		same(t, "the refunds of the release", n.logins("late", 9), 2)
		n.refund("late", 1)
		same(t, "a unit of the release is refunded", n.logins("late", 9), 1)
	})
}

// smallNode is a lone node with room for 100 counts. Its files outlast its processes.
type smallNode struct {
	t        *testing.T
	api      string
	snapshot string
	flags    []string
}

func newSmallNode(t *testing.T) *smallNode {
	net := nodetest.NewLoopback(t)
	n := &smallNode{t: t, api: net.At(1, 8080), snapshot: filepath.Join(t.TempDir(), "snapshot")}
	n.flags = net.Flags(1, "--snapshot", n.snapshot, "--policy", tempFile(t, "policy.yaml", estimatesPolicy), "--max-buckets", "100")
	return n
}

// run starts a binary, calls use, and stops the binary cleanly.
func (n *smallNode) run(binary string, use func(*nodetest.Process)) {
	runAndStop(n.t, binary, n.flags, use)
}

// logins sends requests for one key of the bucket login, and returns how many have passed.
func (n *smallNode) logins(id string, requests int) (passed int) {
	for range requests {
		passed += strings.Count(postFields(n.t, n.api, "decide", `"buckets":["login"],"params":{"id":"`+id+`"}`), `{"allowed":true,"h`)
	}
	return passed
}

// refund refunds so many requests of a key in the bucket login.
func (n *smallNode) refund(id string, requests int) {
	for range requests {
		postFields(n.t, n.api, "decide", `"buckets":["login"],"params":{"id":"`+id+`"},"action":"refund"`)
	}
}

// askAboutFlood sends an action for so many keys of the bucket fixed, and returns the answers. keys is a multiple of 1,000.
func (n *smallNode) askAboutFlood(action string, keys int) (answers []nodetest.Decision) {
	for first := 0; first < keys; first += 1000 {
		var list []string
		for key := first; key < first+1000; key++ {
			list = append(list, fmt.Sprintf(`{"buckets":["fixed"],"params":{"id":"%d"},"action":%q}`, key, action))
		}
		text := postBody(n.t, n.api, "decide", "application/json", "["+strings.Join(list, ",")+"]")
		answers = append(answers, nodetest.Parse[[]nodetest.Decision](n.t, text)...)
	}
	return answers
}

// floodWithUnits returns how many keys of the flood have spent a unit.
func (n *smallNode) floodWithUnits(keys int) (spent int) {
	for _, d := range n.askAboutFlood("peek", keys) {
		if d.Buckets[0].Remaining < d.Buckets[0].Limit {
			spent++
		}
	}
	return spent
}

// fill takes all the room. Only accounts can do that, because keys that callers can invent get a share of it.
func (n *smallNode) fill() {
	for i := range 100 {
		postFields(n.t, n.api, "decide", fmt.Sprintf(`"buckets":["user"],"caller":{"account":"%d"}`, i))
	}
}

// beginLogins spends two units of the key "known", fills the node, and then spends three of the key "victim".
func (n *smallNode) beginLogins(*nodetest.Process) {
	same(n.t, "a key with a count", n.logins("known", 2), 2)
	n.fill()
	same(n.t, "a key without room", n.logins("victim", 3), 3)
}
