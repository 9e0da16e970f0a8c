package upgrade

import (
	"encoding/binary"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"

	"weir/internal/releases"
	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// For each release, tests/testdata/releases has the files that its binary wrote, and the answers that it
// gave after loading it. The tests stop the clock at the time of the snapshot, so its periods never end.
// To add a release, run this in the first half of a minute, because some samples have a period of a minute:
//
//	WEIR_TEST_PROGRAM=/path/to/its/weir go test ./tests/upgrade -run OfReleases -record COMMIT
//
// The test of backups may run before its file is written, so judge by a second run without -record.
var record = flag.String("record", "", "write the test data of this release")

// stored is the state that a release has saved.
type stored struct {
	buckets string // further buckets of storedPolicy
	routes  string // further routes, each after a comma
	domain  string // for Envoy
	samples []sample
	format  uint32 // of the snapshot
	tallies bool   // the release has periods and slots, and its answers have "used" and "debt"

	overrides []string // set before the samples
	changes   []sample // spent after the snapshot; a release with these also has FILE.changes and FILE.records
	lists     []string // paths of the answers that come from the records

	operations []operation // made after the samples
	restored   string      // the contents of its backup; a release without backups has none

	roll      bool // the release saves the names of the members, and whether an author is verified
	gaps      bool // the release records that a list of usage lacks customers
	estimates bool // the release saves FILE.estimates

	credits    bool // FILE.estimates also has refunds and resets
	namespaces bool // the release serves a folder of policies
	notices    bool // the release saves FILE.notices
	losses     bool // the release records lost records, replaced quotas, and the gap that a crash would leave
}

// sample is a request. The release got it with the further fields in spend.
type sample struct{ path, fields, spend string }

const storedPolicy = `version: 1
global: {limit: 10, window: 10d}
routes: {"GET /items/:id": ["item::id"], "GET /items": ["item::id"], "POST /mail": [mail]%[2]s}
allowances:
  bucket: {r: {kind: bucket, key: email, limit: 3, window: 3d}}
  cooldown: {r: {kind: "cooldown:shared", key: ticket, window: 2d}}
  start: {r: {kind: "cooldown_start:shared", key: ticket, window: 2d}}
  issued: {r: {kind: after_issue, key: code, window: 4d}}
  quota: {r: {kind: quota, key: [guild, message, reporter], limit: 3, window: 5d}}
  lockout: {r: {kind: lockout, key: [ip, ip64, subnet], limit: 2, window: 6d}}
  imposed: {r: {kind: imposed, key: phone}}
  slow: {r: {kind: cooldown, key: [channel, account], window: interval, shape: 400_slowmode, code: SLOW}}
  changed: {r: {kind: quota, key: account, limit: 1, window: %[1]s}}
buckets:
  "item::id": {limit: 4, window: 8d}
  mail: {limit: 2, window: 2d, keyed_by: email}
  changed: {limit: 1, window: %[1]s}
`

var firstSamples = []sample{
	{"decide", `"route":"GET /items/:id","params":{"id":"Ä/7"},"caller":{"account":"1"}`, ""},
	{"decide", `"route":"GET /items","caller":{"account":"1","credential":"bot"}`, ""},
	{"decide", `"route":"GET /items","caller":{"account":"1","credential":"bearer","application":"app"}`, ""},
	{"decide", `"route":"GET /items","caller":{"account":"1","credential":"admin_api_key"}`, ""},
	{"decide", `"route":"GET /items","caller":{"ip":"203.0.113.7"}`, ""},
	{"decide", `"route":"POST /mail","email":" Ann@Example.com","caller":{"ip":"2001:db8::7"}`, ""},
	{"decide", `"buckets":["changed"],"caller":{"account":"2"}`, ""},
	{"decide", `"route":"GET /items","caller":{"account":"blocked"}`, ""},
	{"check", `"checks":[{"key":"k","limit":9,"window":"9d","cost":2},{"key":"k","group":"g","limit":9,"window":"9d","cost":5}]`, ""},
	{"allowances/bucket", `"subject":{"email":"Ann@example.com"}`, ""},
	{"allowances/cooldown", `"subject":{"ticket":"a"}`, ""},
	{"allowances/start", `"subject":{"ticket":"b"}`, ""},
	{"allowances/cooldown", `"subject":{"ticket":"b"}`, `,"action":"peek"`},
	{"allowances/issued", `"subject":{"code":"123456"}`, `,"action":"issue"`},
	{"allowances/quota", `"subject":{"guild":"3","message":"4","reporter":"5"}`, ""},
	{"allowances/lockout", `"subject":{"ip":"2001:db8:1:2::3"}`, `,"action":"fail"`},
	{"allowances/imposed", `"subject":{"phone":"+15555550100"}`, `,"action":"impose","delay":"7h"`},
	{"allowances/slow", `"subject":{"channel":"7","account":"1","interval":21600}`, ""},
	{"allowances/changed", `"subject":{"account":"1"}`, ""},
}

const (
	secondBuckets = "  tokens: {limit: 10, window: 10d, counts: cost}\n"
	secondDomain  = "domain: shop\nfixed_windows: false\ndescriptors: [{key: user, rate_limit: {unit: day, requests_per_unit: 8}}]\n"
)

var secondSamples = append([]sample{
	{"decide", `"buckets":["tokens"],"caller":{"account":"3"}`, `,"action":"charge","cost":25`},
	{"check", `"checks":[{"key":"debt","limit":10,"window":"10d","cost":25}]`, `,"action":"charge"`},
	{"envoy", `"domain":"shop","descriptors":[{"entries":[{"key":"user","value":"1"}]}]`, `,"hitsAddend":3`},
	{"envoy", `"domain":"shop","descriptors":[{"entries":[{"key":"own"}],"limit":{"requestsPerUnit":6,"unit":"DAY"}}]`, `,"hitsAddend":4`},
}, firstSamples...)

const thirdBuckets = secondBuckets + `  month: {limit: 1000, period: month, counts: cost, key: [params.org], exempt_from_global: true}
  berlin: {limit: 1000, period: month, zone: Europe/Berlin, counts: cost, key: [params.org], exempt_from_global: true}
  mid: {limit: 1000, period: month, starts: 15, counts: cost, key: [params.org], exempt_from_global: true}
  last: {limit: 1000, period: month, starts: 31, zone: Asia/Tokyo, counts: cost, key: [params.org], exempt_from_global: true}
  week: {limit: 9, period: week, starts: sunday, key: [account]}
  day: {limit: 9, period: day, zone: America/Los_Angeles}
  hour: {limit: 9, period: hour, zone: Asia/Kolkata, key: [ip64]}
  minute: {limit: 9, period: minute, key: [ip]}
  year: {limit: 50_000_000_000, period: 366d, counts: costs.tokens, key: []}
  running: {limit: 3, hold: 10h, key: [params.org], exempt_from_global: true}
  team: {limit: 5, window: 5d, key: [params.org, params.model], exempt_from_global: true}
  parts: {limit: 5, window: 5d, key: [application, subnet, email, route]}
  guests: {limit: 5, window: 5d, key: [anonymous]}
  fast: {limit: 4_000_000_000, window: 4d, counts: costs.tokens, key: [params.model], exempt_from_global: true}
credentials: [api_key]
`

var thirdSamples = append([]sample{
	{"decide", `"buckets":["month"],"params":{"org":"acme"},"cost":600`, ""},
	{"decide", `"buckets":["berlin"],"params":{"org":"acme"},"cost":601`, ""},
	{"decide", `"buckets":["mid"],"params":{"org":"acme"},"cost":602`, ""},
	{"decide", `"buckets":["last"],"params":{"org":"acme"},"cost":603`, ""},
	{"decide", `"buckets":["month"],"params":{"org":"billed"},"billing_day":9,"cost":604`, ""},
	{"decide", `"buckets":["last"],"params":{"org":"billed"},"billing_day":20,"cost":605`, ""},
	{"decide", `"buckets":["month"],"params":{"org":"debtor"}`, `,"action":"charge","cost":1250`},
	{"decide", `"buckets":["week","day","hour","minute"],"caller":{"account":"4","ip":"2001:db8::4"}`, ""},
	{"decide", `"buckets":["year"],"caller":{"account":"5"},"costs":{"tokens":49000000001}`, ""},
	{"check", `"checks":[{"key":"k","limit":9,"period":"month","cost":2},{"key":"k","group":"g","limit":9,"period":"month","cost":5}]`, ""},
	{"check", `"checks":[{"key":"zoned","limit":9,"period":"month","zone":"America/New_York","starts":12,"cost":3}]`, ""},
	{"check", `"checks":[{"key":"rl:store","limit":50000000000,"period":"86400s","cost":4}]`, ""},
	{"check", `"checks":[{"key":"debt","limit":10,"period":"week","cost":25}]`, `,"action":"charge"`},
	{"decide", `"buckets":["running"],"params":{"org":"acme"}`, ""},
	{"decide", `"buckets":["running"],"params":{"org":"acme"}`, ""},
	{"check", `"checks":[{"key":"k","limit":1,"hold":"7h"}]`, ""},
	{"decide", `"buckets":["team"],"params":{"org":"Ä/7","model":"large"}`, ""},
	{"decide", `"route":"POST /parts","email":"Ann@Bücher.example","caller":{"account":"6","credential":"bearer","application":"app","ip":"203.0.113.9"}`, ""},
	{"decide", `"buckets":["guests"],"caller":{"ip":"198.51.100.1"}`, ""},
	{"decide", `"buckets":["fast"],"params":{"model":"large"},"costs":{"tokens":3000000000}`, ""},
	{"decide", `"route":"GET /items","caller":{"account":"1","credential":"api_key"}`, ""},
}, secondSamples...)

// storedBy has all releases. One without an entry here stores what the release before it does.
var storedBy = forAllReleases(map[string]stored{
	"5868e96": {format: 2, samples: firstSamples},
	"1cf5206": {format: 2, buckets: secondBuckets, domain: secondDomain, samples: secondSamples},
	"5671c91": {format: 3, buckets: thirdBuckets, routes: `, "POST /parts": [parts]`, domain: secondDomain, samples: thirdSamples, tallies: true},
	"04d4559": {
		format: 3, buckets: fourthBuckets, routes: `, "POST /parts": [parts]`, domain: secondDomain, samples: fourthSamples, tallies: true,
		overrides: fourthOverrides, changes: fourthChanges, lists: fourthLists,
	},
	"d90716a": {
		format: 3, buckets: fifthBuckets, routes: `, "POST /parts": [parts]`, domain: secondDomain, samples: fifthSamples, tallies: true,
		overrides: fourthOverrides, changes: fifthChanges, lists: fifthLists, operations: fifthOperations, restored: fifthRestored,
	},
	"f37392b": {
		format: 3, buckets: fifthBuckets, routes: `, "POST /parts": [parts]`, domain: secondDomain, samples: fifthSamples, tallies: true,
		overrides: fourthOverrides, changes: fifthChanges, lists: fifthLists, operations: fifthOperations, restored: fifthRestored,
		roll: true,
	},
	"9a8d3a5": {
		format: 3, buckets: fifthBuckets, routes: `, "POST /parts": [parts]`, domain: secondDomain, samples: fifthSamples, tallies: true,
		overrides: fourthOverrides, changes: fifthChanges, lists: fifthLists, operations: fifthOperations, restored: fifthRestored,
		roll: true, gaps: true,
	},
	"5e3b97e": {
		format: 3, buckets: fifthBuckets, routes: `, "POST /parts": [parts]`, domain: secondDomain, samples: fifthSamples, tallies: true,
		overrides: fourthOverrides, changes: fifthChanges, lists: fifthLists, operations: fifthOperations, restored: restoredWithPace,
		roll: true, gaps: true, estimates: true,
	},
	"5dd9810": {
		format: 3, buckets: fifthBuckets, routes: `, "POST /parts": [parts]`, domain: secondDomain, samples: fifthSamples, tallies: true,
		overrides: fourthOverrides, changes: fifthChanges, lists: fifthLists, operations: fifthOperations, restored: restoredWithPace,
		roll: true, gaps: true, estimates: true, credits: true, namespaces: true, notices: true, losses: true,
	},
})

func forAllReleases(all map[string]stored) map[string]stored {
	for i, commit := range releases.Commits {
		if _, hasChanged := all[commit]; !hasChanged {
			all[commit] = all[releases.Commits[i-1]]
		}
	}
	return all
}

// A node finds spent units only under the same fingerprint in the same partition, so this test also
// pins the hashing of every kind of key.
func TestSnapshotsOfReleasesOpenWhole(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for release, s := range storedBy {
		t.Run(release, func(t *testing.T) {
			data := filepath.Join("../testdata/releases", release)
			if *record == release {
				s.record(t, data)
			}
			dir, saved := s.install(t, data)
			s.expectState(t, s.start(t, dir, saved), data)
		})
	}
}

// If the snapshot is a symbolic link, releases up to 0.9 have left the other files beside the link.
func TestFilesBesideALinkOpenWhole(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const release, data = "9a8d3a5", "../testdata/releases/9a8d3a5"
	s := storedBy[release]
	dir, saved := s.install(t, data)
	target := filepath.Join(t.TempDir(), "target")
	same(t, "move", os.Rename(dir+"/snapshot", target), nil)
	same(t, "link", os.Symlink(target, dir+"/snapshot"), nil)
	s.expectState(t, s.start(t, dir, saved), data)
}

// install returns a directory with the configuration and the files of a release, and the time of its snapshot.
func (s stored) install(t *testing.T, data string) (dir string, saved time.Time) {
	dir = s.files(t, "2d")
	for _, suffix := range s.suffixes() {
		putFile(t, dir+"/snapshot"+suffix, nodetest.ReadFile(t, data+".snapshot"+suffix))
	}
	const formatAt, wallClockAt = 8, 36 // see package snapshot
	snapshot := []byte(nodetest.ReadFile(t, data+".snapshot"))
	if format := binary.BigEndian.Uint32(snapshot[formatAt:]); format != s.format {
		t.Fatalf("the snapshot has format %d, want %d", format, s.format)
	}
	return dir, time.Unix(0, int64(binary.BigEndian.Uint64(snapshot[wallClockAt:])))
}

// start runs a current node on the files in a directory, with a clock that stands still.
func (s stored) start(t *testing.T, dir string, now time.Time) *node.Node {
	return nodetest.Start(t, 1, nodetest.ParsePolicy(t, s.policy("2d")), nil, func(c *daemon.Config) {
		c.Snapshot, c.Credentials.Secret, c.Now = dir+"/snapshot", dir+"/secret", func() time.Time { return now }
		if s.domain != "" {
			c.Envoy, c.EnvoyConfig = "127.0.0.1:0", dir+"/envoy"
		}
	}).Nodes[0]
}

// expectState compares the answers of a node with those that the release gave.
func (s stored) expectState(t *testing.T, n *node.Node, data string) {
	want := strings.Split(nodetest.ReadFile(t, data+".txt"), "\n")
	samples := slices.Concat(s.samples, s.changes)
	for i, got := range s.inspect(t, n.Self().Admin, n.EnvoyAddress()) {
		same(t, samples[i].fields, got, want[i])
	}
	if s.lists != nil {
		s.expectLists(t, s.fetchLists(t, n.Self().Admin), nodetest.ReadFile(t, data+".lists"))
	}
	if s.tallies {
		receipts := strings.Split(strings.TrimSpace(nodetest.ReadFile(t, data+".receipts")), "\n")
		for i, got := range s.settle(t, n.Self().HTTP, receipts) {
			same(t, receipts[i], got, want[len(samples)+i])
		}
	}
}

func TestChangedWindowRefillsNothingAcrossRestarts(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const request = `{"buckets":["changed"],"caller":{"account":"1"}}`
	for _, reloaded := range []string{"1d", "2d"} { // the window at the first stop
		snapshot := filepath.Join(t.TempDir(), "snapshot")
		run := func(window string, do func(*nodetest.Cluster)) {
			c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, stored{}.policy(window)), nil, func(c *daemon.Config) { c.Snapshot = snapshot })
			do(c)
			if err := c.Nodes[0].Close(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		run("1d", func(c *nodetest.Cluster) {
			c.Decide(request)
			c.Nodes[0].Limiter().SetPolicy(nodetest.ParsePolicy(t, stored{}.policy(reloaded)))
		})
		run("2d", func(*nodetest.Cluster) {})
		run("2d", func(c *nodetest.Cluster) { same(t, "stopped with "+reloaded, c.Left(request), "global=9 changed=0") })
	}
}

// policy returns the policy before its edit, with the window "1d", or after it.
func (s stored) policy(window string) string {
	text := fmt.Sprintf(storedPolicy, window, s.routes) + s.buckets
	if window == "1d" {
		return text
	}
	return editedCalendar.Replace(text)
}

// suffixes returns those of the files that the release has saved.
func (s stored) suffixes() []string {
	if s.changes == nil {
		return []string{""}
	}
	return []string{"", ".changes", ".records"}
}

// files returns a directory with the configuration of a node.
func (s stored) files(t *testing.T, window string) string {
	dir := t.TempDir()
	putFile(t, dir+"/policy.yaml", s.policy(window))
	putFile(t, dir+"/envoy/shop.yaml", s.domain)
	putFile(t, dir+"/secret", "hash-key: 000102030405060708090a0b0c0d0e0f\nkey: "+strings.Repeat("01", 32)+"\n")
	return dir
}

var storedField = regexp.MustCompile(`"(allowed|remaining|partition|caller_hash|retry_after|reset_after|used|debt)":"?([\w.]+)`)

// state returns the fields of an answer that depend on the stored state. It rounds delays and
// large remainders, because the clock of the release ran while it was recorded.
func (s stored) state(answer string) (fields string) {
	for _, m := range storedField.FindAllStringSubmatch(answer, -1) {
		switch number, err := strconv.ParseFloat(m[2], 64); {
		case err == nil && strings.HasSuffix(m[1], "_after"):
			m[2] = fmt.Sprintf("%.0fh", number/3600)
		case m[1] == "remaining" && number > 1e6:
			m[2] = fmt.Sprintf("%.0fM", number/1e6)
		}
		if s.tallies || m[1] != "used" && m[1] != "debt" {
			fields += " " + m[1] + "=" + m[2]
		}
	}
	return fields
}

// inspect returns a line with the state of each sample.
func (s stored) inspect(t *testing.T, admin, envoy string) (lines []string) {
	for _, sample := range slices.Concat(s.samples, s.changes) {
		line := sample.path
		if sample.path == "envoy" {
			lines = append(lines, fmt.Sprint(line, " remaining=", hitDescriptor(t, envoy, sample.fields)))
			continue
		}
		if operation, ok := strings.CutPrefix(sample.path, "allowances/"); ok {
			sample.fields += `,"operation":"` + operation + `"`
		}
		lines = append(lines, line+s.state(postFields(t, admin, "inspect", sample.fields)))
	}
	return lines
}

// receipt returns the path and fields of the request that undoes a take of slots or of a period, or "".
func (s sample) receipt(answer string) string {
	if hold := regexp.MustCompile(`"hold":"[^"]+"`).FindString(answer); hold != "" {
		return s.path + " " + s.fields + `,"action":"release",` + hold
	}
	if at := regexp.MustCompile(`"reserved_at":"[^"]+"`).FindString(answer); at != "" {
		return s.path + " " + s.fields + `,"action":"refund",` + at
	}
	return ""
}

// settle sends the receipts, and returns a line with each answer.
func (s stored) settle(t *testing.T, api string, receipts []string) (lines []string) {
	for _, receipt := range receipts {
		path, fields, _ := strings.Cut(receipt, " ")
		lines = append(lines, "settled"+s.state(postFields(t, api, path, fields)))
	}
	return lines
}

// record has the binary spend the samples, block a caller, change a window, and restart.
func (s stored) record(t *testing.T, data string) {
	dir, net := s.files(t, "1d"), nodetest.NewLoopback(t)
	api, admin, envoy := net.At(1, 8080), net.At(1, 8081), net.At(1, 8082)
	flags := net.Flags(1, "--policy", dir+"/policy.yaml", "--snapshot", dir+"/snapshot", "--secret-file", dir+"/secret")
	if s.domain != "" {
		flags = append(flags, "--envoy", envoy, "--envoy-config", dir+"/envoy")
	}
	node := nodetest.Run(t, nil, flags...)
	node.AwaitReady()
	for _, override := range s.overrides {
		postFields(t, admin, "overrides?by=ann", override)
	}
	receipts := spendSamples(t, api, envoy, s.samples)
	for _, o := range s.operations {
		postBody(t, admin, o.path, "application/json", o.body)
	}
	postFields(t, admin, "block", `"caller":{"account":"blocked"},"for":"9h","reason":"spam"`)
	putFile(t, dir+"/policy.yaml", s.policy("2d"))
	postFields(t, admin, "policy/reload", "")
	if err := node.Cmd.Process.Signal(syscall.SIGTERM); err != nil || node.Wait() != 0 {
		t.Fatal("the node did not stop cleanly:", err)
	}
	if s.changes != nil {
		node = nodetest.Run(t, nil, flags...)
		node.AwaitReady()
		receipts = append(receipts, s.recordChanges(t, node, api, admin)...)
	}
	for _, suffix := range s.suffixes() {
		putFile(t, data+".snapshot"+suffix, nodetest.ReadFile(t, dir+"/snapshot"+suffix))
	}
	nodetest.Run(t, nil, flags...).AwaitReady()
	if s.lists != nil {
		putFile(t, data+".lists", s.fetchLists(t, admin))
	}
	if s.restored != "" {
		putFile(t, data+".backup", fetch(t, http.MethodGet, admin, "backup"))
	}
	putFile(t, data+".txt", strings.Join(append(s.inspect(t, admin, envoy), s.settle(t, api, receipts)...), "\n")+"\n")
	if s.tallies {
		putFile(t, data+".receipts", strings.Join(receipts, "\n")+"\n")
	}
}

// recorder is a lone node of the binary whose files are recorded. Its name is "one", and its files outlast its processes.
type recorder struct {
	t          *testing.T
	api, admin string
	// policy is the path at which the caller must put the policy's file or folder.
	policy   string
	snapshot string
	flags    []string
}

func (s stored) newRecorder(t *testing.T, flags ...string) *recorder {
	dir, net := s.files(t, "2d"), nodetest.NewLoopback(t)
	n := &recorder{t: t, api: net.At(1, 8080), admin: net.At(1, 8081), policy: dir + "/limits", snapshot: dir + "/one"}
	n.flags = net.Flags(1, "--name", "one", "--snapshot", n.snapshot, "--policy", n.policy, "--secret-file", dir+"/secret")
	n.flags = append(n.flags, flags...)
	return n
}

// run starts the binary, calls use, and stops the binary cleanly.
func (n *recorder) run(use func()) {
	runAndStop(n.t, nodetest.Program(n.t), n.flags, func(*nodetest.Process) { use() })
}

// runAndStop starts a node with a binary and flags, calls use, and stops the node cleanly.
func runAndStop(t *testing.T, binary string, flags []string, use func(*nodetest.Process)) {
	node := nodetest.RunLine(t, nil, append([]string{binary}, flags...)...)
	node.AwaitReady()
	use(node)
	same(t, "signal", node.Cmd.Process.Signal(syscall.SIGTERM), nil)
	same(t, "exit status", node.Wait(), 0)
}

// spendSamples sends the samples, and returns the receipts.
func spendSamples(t *testing.T, api, envoy string, samples []sample) (receipts []string) {
	for _, sample := range samples {
		if sample.path == "envoy" {
			hitDescriptor(t, envoy, sample.fields+sample.spend)
		} else if receipt := sample.receipt(postFields(t, api, sample.path, sample.fields+sample.spend)); receipt != "" {
			receipts = append(receipts, receipt)
		}
	}
	return receipts
}

// hitDescriptor sends a request of Envoy, and returns what its descriptor has left.
func hitDescriptor(t *testing.T, address, fields string) uint32 {
	t.Helper()
	var request rls.RateLimitRequest
	if err := protojson.Unmarshal([]byte("{"+fields+"}"), &request); err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	response, err := rls.NewRateLimitServiceClient(conn).ShouldRateLimit(t.Context(), &request)
	if err != nil {
		t.Fatal(err)
	}
	return response.Statuses[0].LimitRemaining
}
