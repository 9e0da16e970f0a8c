package ask

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/httpfront/adminapi"
	"weir/internal/clientip"
	"weir/internal/records/history"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
)

// Why shows what refuses a caller, or did so a short while ago.
type Why struct {
	Caller
	Search *search `embed:""` // Search is a pointer, so that commands are comparable.
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Why) Help() string {
	return `Shows the refusals of the last ten minutes, on all nodes and with all credentials. For an account, an address or a param it also shows each limit: what is used, where the limit comes from, and when it is back. It names the buckets whose keys it cannot know.

Examples:

	# Ask about an account
	weir why --account 1001

	# Ask about a visitor without an account
	weir why --ip 203.0.113.7

	# Ask about an organisation
	weir why --param org=acme

	# Ask about an account in its organisation
	weir why --account 1001 --param org=acme

Notes:

Exit status: 0 if the caller is not limited now, 1 if it is or may be, 2 if the usage is wrong or no node answers.

It knows of the buckets under "Not examined" only what they have refused in the last ten minutes, and without a caller only if their key has the params. A reported bucket is listed there if weir has no count of the customer in it. Without report, it tries the plan and the limit of the last refusal, so peek with weir decide if the API server now sends a higher one.

(assumed) marks figures that hold unless the API server sends a plan, a limit or a billing day. (no_identity) means that it sends no usable address.

A plan that lacks a bucket counts as limited only after a refusal. If all routes give a bucket a cost of 0, it limits the customer only during a penalty. A window shows a percentage, because it keeps its spent share when its limit changes.`
}

// Run prints the reason, and a table of the refusals. It reports whether the caller is free of
// limits now.
func (w *Why) Run(stdout io.Writer) (free bool, err error) {
	search := cmp.Or(w.Search, new(search))
	if err := search.takeKey(); err != nil {
		return false, err
	}
	if err := search.validateNamespace(); err != nil {
		return false, err
	}
	if !w.accepts(search) {
		return false, errors.New("name the caller with one of --account ID, --ip ADDRESS and --caller HASH, or else give --descriptor, --key or --bucket; --param also works with a caller, or alone")
	}
	found, line, err := w.why(&w.Caller, search)
	if err != nil {
		return false, err
	}
	caller := cmp.Or(search.label(), w.label())
	if w.Caller != (Caller{}) && len(search.Param) > 0 {
		caller = w.label() + " with " + search.label()
	}
	if w.IP != "" && !slices.ContainsFunc(found.Refusals, func(r customers.Refusal) bool { return r.Credential != "" }) {
		caller += " (without an account)"
	}
	caller = withAccount(caller, found.Account)
	text := found.describe(caller)
	return found.Verdict.State == customers.NotLimited, w.print(stdout, text, line)
}

// accepts reports whether the flags name one caller, perhaps with params, or else a search.
func (w *Why) accepts(s *search) bool {
	if w.Caller == (Caller{}) {
		return s.label() != ""
	}
	return w.validate() == nil && s.Key == "" && s.Bucket == "" && len(s.Descriptor) == 0
}

// why asks the node about a caller, a search, or both.
func (p *AdminPort) why(c *Caller, s *search) (found *reasons, line string, err error) {
	wantsLimits := c.Account != "" || c.IP != "" || len(s.Param) > 0
	request := adminapi.WhyRequest{
		Person:   adminapi.Person{Account: c.Account, IP: c.IP, Hash: c.Hash},
		Selector: adminapi.Selector{Bucket: s.Bucket, Key: s.Key, Namespace: s.Namespace, Params: s.params(), Limits: wantsLimits},
	}
	found = &reasons{given: make(map[string]string), ip: c.IP, isSearch: s.label() != "", port: p}
	found.hasOnlyParams = *c == Caller{} && len(s.Param) > 0
	found.bucket = s.Bucket
	found.hasCounts = wantsLimits && !clientip.IsNetwork(c.IP)
	line, err = p.ask("/v1/why", request, found)
	for name, value := range s.Param {
		found.given[policy.PartOf(name)] = value
	}
	if c.Account != "" {
		found.given[policy.PartOf("")] = c.Account
	}
	return found, line, err
}

// reasons is the answer of POST /v1/why, with the question.
type reasons struct {
	adminapi.Explanation

	given    map[string]string // given has the key parts that the operator has named.
	ip       string            // ip is the address that the operator has named, if any.
	isSearch bool              // isSearch is true if the operator has given a flag of [search], such as --param or --bucket.
	port     *AdminPort        // port is the admin port that was asked.

	hasOnlyParams bool   // hasOnlyParams is true if the operator has given params, but no caller.
	hasCounts     bool   // hasCounts is true if the answer has the customer's counts, as far as weir can find them.
	bucket        string // bucket is the only bucket that the operator has asked about, or empty.
}

// standings returns the limits in a new slice.
func (r *reasons) standings() (list []customers.Standing) {
	for _, s := range r.Limits {
		list = append(list, s.Standing)
	}
	return list
}

func (r *reasons) hasBlock() bool {
	return len(r.Blocks) > 0 || slices.ContainsFunc(r.Overrides, customers.BlocksParam)
}

func (r *reasons) hasBlockOfAddress() bool { return r.ip != "" && len(r.Blocks) > 0 }

// bucketOf returns the bucket of a refusal, with the params that select it.
func bucketOf(r *customers.Refusal) string {
	if r.Params == "" {
		return r.Bucket
	}
	return r.Bucket + " (" + describeQuery(r.Params) + ")"
}

// describe returns the answer as text. It begins with sentences that can be read to the customer.
func (r *reasons) describe(caller string) string {
	var b strings.Builder
	b.WriteString(r.describeVerdict(caller))
	if r.hasBlock() && !r.hasBlockOfAddress() {
		b.WriteString("Only a block of an address covers limits inside handlers\n")
	}
	b.WriteString(r.describePenalties())
	b.WriteString(r.describeOutOfReach())
	b.WriteString(describeShadowTotal(r.Shadow))
	b.WriteString(r.describeUnexamined())
	if len(r.Missing) > 0 {
		fmt.Fprintf(&b, "No answer from %s, so refusals may be missing\n", printable(enumerate(r.Missing)))
	}
	for _, cause := range r.Incomplete {
		fmt.Fprintf(&b, "Counts may be too low: %s\n", printable(cause))
	}
	if len(r.Limits) > 0 {
		b.WriteString("\n" + r.describeLimits())
	}
	if len(r.Overrides) > 0 {
		b.WriteString("\n" + describeOverrides(r.Overrides))
	}
	for _, t := range []*table{tableOfBlocks(r.Blocks), tableOfRefusals(r.Refusals)} {
		if len(t.rows) > 1 {
			b.WriteString("\n")
			t.write(&b)
		}
	}
	b.WriteString(describeShadows(r.Shadow))
	return b.String()
}

// describeBlocks returns a sentence for each group of blocks that end together, the earliest group first. The later blocks
// outlast a group, so they count toward what its sentence covers. declared has the credentials that the policy declares.
func describeBlocks(caller string, blocks []adminapi.CallerBlock, declared []string) (text string) {
	byEnd := func(a, b adminapi.CallerBlock) int { return a.EndsAt.Compare(b.EndsAt) }
	rest := slices.SortedStableFunc(slices.Values(blocks), byEnd)
	if !slices.ContainsFunc(rest, func(b adminapi.CallerBlock) bool { return b.Credential != "" }) {
		return describeBlock(caller, rest[len(rest)-1])
	}
	for len(rest) > 0 {
		// One command blocks the credentials one after another, so their ends differ slightly.
		group := slices.IndexFunc(rest, func(b adminapi.CallerBlock) bool { return b.EndsAt.Sub(rest[0].EndsAt) > time.Minute })
		if group < 0 {
			group = len(rest)
		}
		text += describeBlock(caller+describeCovered(rest, group, declared), rest[group-1])
		rest = rest[group:]
	}
	return text
}

// describeCovered names the credentials of blocks[:first]. It returns "" if all blocks together cover the whole account.
func describeCovered(blocks []adminapi.CallerBlock, first int, declared []string) string {
	var kinds []string
	for _, b := range blocks {
		kinds = append(kinds, describeCredential(b.Credential, b.Application))
	}
	isFree := func(kind string) bool { return !slices.Contains(kinds, kind) }
	if !slices.ContainsFunc(append(allKinds(), declared...), isFree) {
		return ""
	}
	return " (" + strings.Join(kinds[:first], ", ") + ")"
}

func describeBlock(caller string, b adminapi.CallerBlock) string {
	text := caller + " is blocked"
	if !strings.Contains(caller, b.Network) {
		text += " with its network " + printable(b.Network)
	}
	if b.By != "" {
		text += " by " + printable(history.Author(b.By, b.Verified))
	}
	text += " until " + endOf(b.Block)
	if b.Reason != "" {
		text += `, reason "` + printable(b.Reason) + `"`
	}
	return text + "\n"
}

// endOf returns the time at which a block ends. It adds the date unless that is today on the node's clock.
func endOf(b adminapi.Block) string {
	return instant(b.EndsAt, b.EndsAt.Add(-time.Duration(b.RetryAfter*float64(time.Second))))
}

func joinCauses(causes []string) string {
	const most = 8 // a bucket can refuse very many keys
	if len(causes) > most {
		causes = append(causes[:most], "and more, see below")
	}
	return strings.Join(causes, "; ")
}

// cause returns the end of a sentence that begins with "refused".
func cause(reason limiter.Reason, bucket string) string {
	by := "by bucket " + printable(bucket)
	if bucket == "" {
		by = "by the limit in the request"
	}
	switch reason {
	case "bucket":
		return by
	case "concurrency":
		return by + ", with too many requests in progress"
	case "global":
		if namespace, _, isQualified := strings.Cut(bucket, "/"); isQualified {
			return "by the global limit of " + printable(namespace)
		}
		return "by the global limit"
	case "blocked":
		return "by the block of an operator"
	case "no_identity":
		return "because the request had no usable address of the client"
	case "full":
		return "because a node had no capacity for another count"
	case "unreachable":
		return "because no node could decide"
	}
	return "for the reason " + printable(string(reason)) // A later version may have further reasons.
}

func tableOfBlocks(blocks []adminapi.CallerBlock) *table {
	t := &table{numbers: make([]bool, 4)}
	t.add("BLOCKED", "UNTIL", "BY", "REASON")
	for _, b := range blocks {
		blocked := cmp.Or(printable(b.Network), describeCredential(b.Credential, b.Application))
		t.add(blocked, endOf(b.Block), orDash(history.Author(b.By, b.Verified)), orDash(b.Reason))
	}
	return t
}

// tableOfRefusals returns a table of refusals. The longest texts come last, so that most rows take less than 100 columns.
func tableOfRefusals(refusals []customers.Refusal) *table {
	t := &table{numbers: []bool{false, true, false, false, false, false}}
	t.add("LAST", "TIMES", "CREDENTIAL", "ADDRESS", "BUCKET", "ROUTE")
	for _, r := range refusals {
		bucket := bucketOf(&r)
		if r.Reason != "bucket" && r.Reason != "global" && r.Reason != "concurrency" {
			bucket = "(" + string(r.Reason) + ")" // Whichever bucket it was, it is not exhausted.
		}
		t.add(r.Last.Local().Format(time.TimeOnly), strconv.FormatUint(r.Count, 10), describeCredential(r.Credential, r.Application), orDash(r.IP),
			orDash(bucket), routeIn(r.Namespace, r.Route))
	}
	t.addAccounts(refusals)
	return t
}

func describeCredential(kind, application string) string {
	return orDash(strings.TrimSpace(kind + " " + application))
}

func orDash(text string) string { return cmp.Or(printable(text), "-") }
