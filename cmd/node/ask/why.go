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

	"weir/limiter"
)

// Why shows what refuses a caller, or did so a short while ago.
type Why struct {
	Caller
	Search *search `embed:""` // a pointer, so that commands are comparable
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Why) Help() string {
	return `Covers all credentials and nodes, and the last ten minutes. Exit status: 0 if the caller is not limited now, 1 if it is, 2 if the usage is wrong or no node answers.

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
	var found reasons
	line, err := w.ask("/v1/why", struct {
		Account string            `json:"account"`
		IP      string            `json:"ip"`
		Hash    string            `json:"caller_hash"`
		Bucket  string            `json:"bucket"`
		Key     string            `json:"key"`
		Params  map[string]string `json:"params,omitempty"`
	}{w.Account, w.IP, w.Hash, search.Bucket, search.Key, search.params()}, &found)
	if err != nil {
		return false, err
	}
	caller = cmp.Or(caller, w.name())
	if w.IP != "" && !slices.ContainsFunc(found.Refusals, func(r refusal) bool { return r.Credential != "" }) {
		caller += " (without an account)"
	}
	text := found.describe(caller)
	if search.name() != "" && len(found.Refusals)+len(found.Missing) == 0 { // a quota can be spent without a refusal
		text = caller + " was not refused in the last ten minutes; a peek shows what it has left\n"
	}
	return len(found.Blocks) == 0 && len(found.current()) == 0, w.print(stdout, text, line)
}

// reasons is the answer of POST /v1/why.
type reasons struct {
	Blocks   []block   `json:"blocks"`
	Refusals []refusal `json:"refusals"` // the latest first
	Missing  []string  `json:"missing"`  // members that did not answer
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

// current returns the refusals by limits that refuse now, without blocks.
func (r *reasons) current() (now []refusal) {
	for _, f := range r.Refusals {
		if f.RetryAfter > 0 && f.Reason != "blocked" {
			now = append(now, f)
		}
	}
	return now
}

// describe begins with sentences that can be read to the customer.
func (r *reasons) describe(caller string) string {
	var b strings.Builder
	switch {
	case len(r.Blocks) > 0:
		b.WriteString(describeBlocks(caller, r.Blocks))
	case len(r.current()) > 0:
		fmt.Fprintf(&b, "%s is limited now: refused %s\n", caller, describeCurrent(r.current()))
	case len(r.Refusals) > 0:
		last := r.Refusals[0]
		if last.Reason != "no_identity" { // which refuses until the API server sends an address
			caller += " is not limited now. It"
		}
		fmt.Fprintf(&b, "%s was last refused at %s %s\n", caller, instant(last.Last, last.Last), cause(last.Reason, last.bucket()))
	default:
		fmt.Fprintf(&b, "%s is not limited now, and was not refused in the last ten minutes\n", caller)
	}
	if len(r.Missing) > 0 {
		fmt.Fprintf(&b, "No answer from %s, so refusals may be missing\n", printable(enumerate(r.Missing)))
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
func describeCurrent(refusals []refusal) string {
	var causes []string
	waits := make(map[string]float64)
	slots := make(map[string]bool) // nobody knows when one is released
	for _, r := range refusals {
		by := cause(r.Reason, r.bucket())
		if waits[by] == 0 {
			causes = append(causes, by)
		}
		waits[by] = max(waits[by], r.RetryAfter)
		slots[by] = r.Reason == "concurrency"
	}
	for i, by := range causes {
		if !slots[by] {
			causes[i] = by + ", free again in " + wait(waits[by])
		}
	}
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
