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

	"weir/internal/kinds"
	"weir/internal/override"
	"weir/limiter"
	"weir/policy"
)

// Why shows what refuses a caller, or did so a short while ago.
type Why struct {
	Caller
	Search *search `embed:""` // a pointer, so that commands are comparable
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Why) Help() string {
	return `Shows the refusals of the last ten minutes, on all nodes and with all credentials. For an account or a param it also shows each limit: what is used, where the limit comes from, and when it is back.

Exit status: 0 if the caller is not limited now, 1 if it is or may be, 2 if the usage is wrong or no node answers.

Examples:

	weir why --account 1001
	weir why --ip 203.0.113.7
	weir why --param org=acme`
}

// Run prints the reason, and a table of the refusals. It reports whether the caller is free of
// limits now.
func (w *Why) Run(stdout io.Writer) (free bool, err error) {
	search := cmp.Or(w.Search, new(search))
	caller := search.name()
	if caller == "" && w.check() != nil || caller != "" && w.Caller != (Caller{}) {
		return false, errors.New("name the caller with one of --account ID, --ip ADDRESS and --caller HASH, or else give --param, --descriptor, --key or --bucket")
	}
	request := struct {
		Account string            `json:"account"`
		IP      string            `json:"ip"`
		Hash    string            `json:"caller_hash"`
		Bucket  string            `json:"bucket"`
		Key     string            `json:"key"`
		Params  map[string]string `json:"params,omitempty"`
		Limits  bool              `json:"limits"`
	}{w.Account, w.IP, w.Hash, search.Bucket, search.Key, search.params(), w.Account != "" || len(search.Param) > 0}
	found := reasons{given: make(map[string]string)}
	line, err := w.ask("/v1/why", request, &found)
	if found.isOlder = request.Limits && isUnknownField(err); found.isOlder {
		request.Limits = false
		line, err = w.ask("/v1/why", request, &found)
	}
	if err != nil {
		return false, err
	}
	for name, value := range search.Param {
		found.given[policy.PartOf(name)] = value
	}
	if w.Account != "" {
		found.given[policy.PartOf("")] = w.Account
	}
	caller = cmp.Or(caller, w.name())
	if w.IP != "" && !slices.ContainsFunc(found.Refusals, func(r refusal) bool { return r.Credential != "" }) {
		caller += " (without an account)"
	}
	text := found.describe(caller)
	if search.name() != "" && len(found.Refusals)+len(found.Missing)+len(found.Limits)+len(found.Overrides) == 0 { // a quota can be spent without a refusal
		text = caller + " was not refused in the last ten minutes; a peek shows what it has left\n"
	}
	if found.isOlder {
		text += "This node runs an earlier release, which shows no limits; a quota may be spent without a recent refusal\n"
	}
	return found.verdict(caller) == "", w.print(stdout, text, line)
}

// reasons is the answer of POST /v1/why.
type reasons struct {
	Blocks   []block   `json:"blocks"`
	Refusals []refusal `json:"refusals"` // the latest first
	Missing  []string  `json:"missing"`  // members that did not answer

	Limits     []standing      `json:"limits"`  // the fullest first
	Omitted    int64           `json:"omitted"` // limits that follow those
	Overrides  []override.JSON `json:"overrides"`
	Incomplete []string        `json:"incomplete"` // why counts may be too low

	given   map[string]string // the parts of keys that the operator has named
	isOlder bool              // the node cannot show limits
}

type block struct {
	Credential  string    `json:"credential"`
	Application string    `json:"application"`
	Reason      string    `json:"reason"`
	By          string    `json:"by"`
	RetryAfter  float64   `json:"retry_after"`
	EndsAt      time.Time `json:"ends_at"`
}

// refusal stands for all refusals of the same kind.
type refusal limiter.Refusal

// bucket returns the name of the bucket, with the params that select it.
func (r *refusal) bucket() string {
	if r.Params == "" {
		return r.Bucket
	}
	return r.Bucket + " (" + describeQuery(r.Params) + ")"
}

func (r *reasons) isComplete() bool { return r.Blocks != nil && r.Refusals != nil }

// current returns the refusals by limits that refuse now, and by blocks that are not the caller's own.
func (r *reasons) current() (now []refusal) {
	for _, f := range r.Refusals {
		if f.RetryAfter > 0 && (f.Reason != "blocked" || len(r.Blocks) == 0) {
			now = append(now, f)
		}
	}
	return now
}

// verdict returns the sentence that says why the caller is or may be limited now, or "" if it is not.
func (r *reasons) verdict(caller string) string {
	if len(r.Blocks) > 0 {
		return describeBlocks(caller, r.Blocks)
	}
	if text := describeParamBlocks(r.Overrides); text != "" {
		return text
	}
	var certain, assumed []string
	current := r.current()
	if i := slices.IndexFunc(current, func(f refusal) bool { return f.Reason == "blocked" }); i >= 0 {
		current = current[i : i+1] // the block of a param also bans its buckets
	}
	for _, s := range r.Limits {
		switch {
		case !s.refuses():
		case s.Assumed && slices.ContainsFunc(r.Refusals, func(f refusal) bool { return s.explains(&f) }): // which knows the true limit
		case s.Assumed:
			assumed = append(assumed, s.describeRefusal(r.given))
		default:
			certain = append(certain, s.describeRefusal(r.given))
			current = slices.DeleteFunc(current, func(f refusal) bool { return s.explains(&f) })
		}
	}
	switch certain = append(certain, describeCurrent(current)...); {
	case len(certain) > 0:
		return caller + " is limited now: refused " + joinCauses(certain) + "\n"
	case len(assumed) > 0:
		return caller + " may be limited now: unless its requests bring a higher limit, they are refused " + joinCauses(assumed) + "\n"
	case slices.ContainsFunc(r.Limits, isUnread):
		return caller + " may be limited now: a count could not be read\n"
	}
	return ""
}

// describe begins with sentences that can be read to the customer.
func (r *reasons) describe(caller string) string {
	var b strings.Builder
	switch verdict := r.verdict(caller); {
	case verdict != "":
		b.WriteString(verdict)
	case len(r.Refusals) > 0:
		last := r.Refusals[0]
		if last.Reason != "no_identity" { // which refuses until the API server sends an address
			caller += " is not limited now. It"
		}
		fmt.Fprintf(&b, "%s was last refused at %s %s\n", caller, instant(last.Last, last.Last), cause(last.Reason, last.bucket()))
	case slices.ContainsFunc(r.Limits, func(s standing) bool { return s.Assumed && kinds.Labelled(s.Kind).Calendar }):
		fmt.Fprintf(&b, "%s is not limited now, unless its requests bring a lower limit\n", caller)
	case len(r.Limits) > 0:
		fmt.Fprintf(&b, "%s is not limited now\n", caller)
	default:
		fmt.Fprintf(&b, "%s is not limited now, and was not refused in the last ten minutes\n", caller)
	}
	if len(r.Missing) > 0 {
		fmt.Fprintf(&b, "No answer from %s, so refusals may be missing\n", printable(enumerate(r.Missing)))
	}
	for _, cause := range r.Incomplete {
		fmt.Fprintf(&b, "Counts may be too low: %s\n", printable(cause))
	}
	if len(r.Limits) > 0 {
		b.WriteString("\n")
		tableOfLimits(r.Limits, r.given).write(&b)
		b.WriteString(r.describeDoubts())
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
	return b.String()
}

// describeBlocks describes the block that ends last.
func describeBlocks(caller string, blocks []block) string {
	last := slices.MaxFunc(blocks, func(a, b block) int { return a.EndsAt.Compare(b.EndsAt) })
	var kinds []string
	for _, b := range blocks {
		if b.Credential != "" {
			kinds = append(kinds, describeCredential(b.Credential, b.Application))
		}
	}
	if 0 < len(kinds) && slices.ContainsFunc(allKinds(), func(kind string) bool { return !slices.Contains(kinds, kind) }) {
		caller += " (" + strings.Join(kinds, ", ") + ")"
	}
	text := caller + " is blocked"
	if last.By != "" {
		text += " by " + printable(last.By)
	}
	text += " until " + last.end()
	if last.Reason != "" {
		text += `, reason "` + printable(last.Reason) + `"`
	}
	return text + "\n"
}

// end returns the instant at which the block ends, in relation to the clock of the node.
func (b *block) end() string {
	return instant(b.EndsAt, b.EndsAt.Add(-time.Duration(b.RetryAfter*float64(time.Second))))
}

// describeCurrent names each limit once, with the longest wait.
func describeCurrent(refusals []refusal) (causes []string) {
	waits := make(map[string]float64)
	slots := make(map[string]bool) // nobody knows when one is released
	for _, r := range refusals {
		by := cause(r.Reason, r.bucket())
		isBlocked := !r.BlockedUntil.IsZero()
		if isBlocked {
			by = cause(limiter.ReasonBucket, r.bucket()) + describeBlockFor
		}
		if waits[by] == 0 {
			causes = append(causes, by)
		}
		waits[by] = max(waits[by], r.RetryAfter)
		slots[by] = r.Reason == "concurrency" && !isBlocked
	}
	for i, by := range causes {
		if !slots[by] {
			causes[i] = by + ", free again in " + wait(waits[by])
		}
	}
	return causes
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
		return "by the global limit"
	case "blocked":
		return "by the block of an operator"
	case "no_identity":
		return "because the request had no usable address of the client"
	case "full":
		return "because a node had no room for another bucket"
	case "unreachable":
		return "because no node could decide"
	}
	return "for the reason " + printable(string(reason)) // of a later version
}

func tableOfBlocks(blocks []block) *table {
	t := &table{numbers: make([]bool, 4)}
	t.add("BLOCKED", "UNTIL", "BY", "REASON")
	for _, b := range blocks {
		t.add(describeCredential(b.Credential, b.Application), b.end(), orDash(b.By), orDash(b.Reason))
	}
	return t
}

// tableOfRefusals has the longest texts at the end, so that most rows take less than 100 columns.
func tableOfRefusals(refusals []refusal) *table {
	t := &table{numbers: []bool{false, true, false, false, false, false}}
	t.add("LAST", "TIMES", "CREDENTIAL", "ADDRESS", "BUCKET", "ROUTE")
	for _, r := range refusals {
		bucket := r.bucket()
		if r.Reason != "bucket" && r.Reason != "global" && r.Reason != "concurrency" {
			bucket = "(" + string(r.Reason) + ")" // not exhausted, whichever bucket it was
		}
		t.add(r.Last.Local().Format(time.TimeOnly), strconv.FormatUint(r.Count, 10), describeCredential(r.Credential, r.Application), orDash(r.IP),
			orDash(bucket), orDash(r.Route))
	}
	return t
}

func describeCredential(kind, application string) string {
	return orDash(strings.TrimSpace(kind + " " + application))
}

func orDash(text string) string { return cmp.Or(printable(text), "-") }
