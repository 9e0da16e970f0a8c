package probe

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/english"
)

// These patterns match the parts of a limit as the drafts of RateLimit announce it: "login";q=5;w=240, or earlier 5;w=240.
var (
	announcedQuota  = regexp.MustCompile(`(?:^|;\s*q=)\s*(\d+)`)
	announcedWindow = regexp.MustCompile(`;\s*w=(\d{1,9})\b`)
)

// windows returns the windows that a response announces for a limit, or else for all its limits.
func (r response) windows(limit int) []time.Duration {
	var all, ofLimit []time.Duration
	for _, name := range []string{"RateLimit-Policy", "RateLimit-Limit", "X-RateLimit-Limit"} {
		for item := range strings.SplitSeq(strings.Join(r.header.Values(name), ","), ",") {
			match := announcedWindow.FindStringSubmatch(item)
			if match == nil {
				continue
			}
			window, _ := time.ParseDuration(match[1] + "s") // the pattern has only digits
			all = append(all, window)
			if quota := announcedQuota.FindStringSubmatch(item); quota != nil && quota[1] == strconv.Itoa(limit) {
				ofLimit = append(ofLimit, window)
			}
		}
	}
	if ofLimit != nil {
		return ofLimit
	}
	return all
}

// reportOtherWindow notes if the server announces windows, and --window is not among them.
func (p *prober) reportOtherWindow() {
	if p.Window == 0 || p.refusal.isGlobal() {
		return
	}
	windows := p.refusal.windows(p.Expect)
	if windows == nil {
		windows = p.first.windows(p.Expect)
	}
	if windows == nil || slices.Contains(windows, p.Window) {
		return
	}
	const text = "the server announces a window of %s, not %s. The limit has that window or a burst, or the header describes another limit"
	p.report.add(Note, p.step, fmt.Sprintf(text, english.Duration(slices.Max(windows)), english.Duration(p.Window)))
}
