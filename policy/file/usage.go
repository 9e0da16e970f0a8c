package file

import (
	"slices"
	"strconv"
	"strings"

	"weir/policy"
)

const (
	maxThresholds = 8
	maxPercent    = 1000 // Charges and shadow mode can take a count beyond 100 %.
)

// usage reads whether a bucket is reported, and its thresholds for notices.
func (r *reader) usage(b *policy.Bucket, v *value, f fields) {
	b.Report = r.boolean(f["report"], false)
	private := []policy.KeyPart{policy.KeyEmail, policy.KeyIP, policy.KeyIP64, policy.KeySubnet, policy.KeyAnonymous}
	if i := slices.IndexFunc(b.Parts(), func(part policy.KeyPart) bool { return slices.Contains(private, part) }); b.Report && i >= 0 {
		r.addError(f["report"].line, "%s has %s in its key, and weir keeps no readable addresses; count by account or by a param, or remove report", v.name, b.Parts()[i])
	}
	items := r.oneOrMore(f["notify"], "percentage", "[80%, 100%]")
	if len(items) > maxThresholds {
		r.addError(f["notify"].line, "%s has %d thresholds; write at most %d", v.name, len(items), maxThresholds)
		return
	}
	for _, item := range items {
		number, ok := strings.CutSuffix(item.text, "%")
		percent, err := strconv.Atoi(strings.TrimSpace(number))
		if !ok || err != nil || percent < 1 || percent > maxPercent {
			r.addWrongValue(item, "a whole percentage from 1% to 1000%, such as 80%")
		}
		b.Notify = append(b.Notify, percent)
	}
	slices.Sort(b.Notify)
	b.Notify = slices.Compact(b.Notify)
}
