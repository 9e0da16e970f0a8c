package ask

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"weir/internal/english"
)

// bucket is the result of one bucket in a decision.
type bucket struct {
	Bucket     string  `json:"bucket"`
	Allowed    bool    `json:"allowed"`
	Limit      int64   `json:"limit"`
	Remaining  int64   `json:"remaining"`
	RetryAfter float64 `json:"retry_after"`
	ResetAfter float64 `json:"reset_after"`
	Used       *int64  `json:"used"` // Used is nil except for a period or slots.
	Debt       int64   `json:"debt"`
	Never      bool    `json:"never"`
	Unlimited  bool    `json:"unlimited"`
	Assumed    bool    `json:"assumed"`  // Assumed is true for a period that is not reported, so weir knows no plan or limit for it.
	Enforced   *bool   `json:"enforced"` // Enforced is nil for an enforced bucket.
}

func (b *bucket) isEnforced() bool { return b.Enforced == nil || *b.Enforced }

// outlook says when a bucket that has refused a request will admit it.
func (b *bucket) outlook() string {
	if b.Limit == 0 || b.Never {
		return "and waiting does not help"
	}
	return "free again in " + wait(b.RetryAfter)
}

// note explains a state that the numbers do not show well. It is empty for most buckets.
func (b *bucket) note(now time.Time) string {
	switch {
	case b.Unlimited:
		return "the plan is unlimited; it has used " + english.Number(b.used())
	case !b.isEnforced():
		return "not enforced, so it refuses nothing"
	case b.Limit == 0:
		return "the limit 0 is a ban; only another limit lifts it"
	case b.Never:
		return "the cost is above the limit, so it never fits"
	case b.Debt > 0:
		return fmt.Sprintf("in debt by about %s, %s", english.Number(b.Debt), b.outlook())
	case b.Used != nil && b.ResetAfter > 0:
		end := now.Add(time.Duration(b.ResetAfter * float64(time.Second))).Round(time.Second)
		return fmt.Sprintf("%s used, all back by %s", english.Number(*b.Used), instant(end, now))
	}
	return ""
}

// describeBuckets returns a table of the buckets and their notes, each after an empty line. changed is true after a charge,
// refund or reset. The table then shows whether the buckets would admit one unit.
func describeBuckets(buckets []bucket, changed bool) string {
	if len(buckets) == 0 {
		return ""
	}
	var text, notes strings.Builder
	t := &table{numbers: []bool{false, false, true, true, true, true}}
	t.add("BUCKET", "ALLOWED", "LIMIT", "REMAINING", "RETRY AFTER", "RESET AFTER")
	for _, b := range buckets {
		allowed, retry, reset := "yes", seconds(b.RetryAfter), seconds(b.ResetAfter)
		if !b.Allowed || changed && b.RetryAfter > 0 {
			allowed = "no"
		}
		if b.Limit == 0 {
			retry, reset = "never", "-"
		} else if b.Never {
			retry = "never"
		}
		t.add(printable(b.Bucket), allowed, english.Number(b.Limit), english.Number(b.Remaining), retry, reset)
		if note := b.note(time.Now()); note != "" {
			notes.WriteString(printable(b.Bucket) + ": " + note + "\n")
		}
	}
	t.write(&text)
	if notes.Len() > 0 {
		text.WriteString("\n" + notes.String())
	}
	return "\n" + text.String()
}

// seconds is like [wait], but keeps the fraction of a duration below a minute.
func seconds(s float64) string {
	if s >= 60 {
		return wait(s)
	}
	return strconv.FormatFloat(s, 'f', -1, 64) + "s"
}
