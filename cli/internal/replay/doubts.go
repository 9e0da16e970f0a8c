package replay

import (
	"time"

	"weir/internal/english"
)

// Subtracting durations always reorders a log a little. Their unit is in doubt if it moves many lines far back, and hardly any
// request seems quick. Some are quick even in a log of long polls.
const (
	farBack     = int64(10 * time.Second) // before the previous line
	quick       = 100 * time.Millisecond
	quickOneOut = 20 // of so many lines
	minMoved    = 3  // lines
	movedOneOut = 10 // of so many lines
)

// doubts collects what the lines of a log leave open.
type doubts struct {
	unit        bool  // the assumed unit of durations looks wrong; set by include
	noUnit      bool  // durations have an unknown one, and are ignored
	subrequests bool  // may be among the requests
	withHeader  int64 // requests whose client is from X-Forwarded-For
	withPeer    int64 // requests whose X-Forwarded-For ends with the logged address

	lines, moved, quick int64
	arrival, logged     int64 // times of the previous line
}

func (d *doubts) add(r *record) {
	d.noUnit = d.noUnit || r.unitUnknown
	d.subrequests = d.subrequests || r.mayBeSubrequest
	if r.hasHeader {
		d.withHeader += r.copies
	}
	if r.endsWithPeer {
		d.withPeer += r.copies
	}
	logged := r.at + int64(r.duration)
	if r.unitAssumed && logged >= d.logged && r.at < d.arrival-farBack {
		d.moved++
	}
	if r.unitAssumed && r.duration < quick {
		d.quick++
	}
	d.lines++
	d.arrival, d.logged = r.at, logged
}

// include adds the doubts about a whole log.
func (d *doubts) include(log *doubts) {
	movesMany := log.moved >= minMoved && log.moved*movedOneOut >= log.lines
	if movesMany && log.quick*quickOneOut < log.lines {
		d.unit = true
	}
	d.noUnit = d.noUnit || log.noUnit
	d.subrequests = d.subrequests || log.subrequests
	d.withHeader += log.withHeader
	d.withPeer += log.withPeer
}

func (r *run) warnOfDoubts() {
	d, all := &r.report.doubts, r.report.Requests+r.report.Late
	r.warnIf(d.unit, "durations put a sorted log out of order, so their unit is in doubt; give it with --duration-unit")
	r.warnIf(d.unit && r.report.Late > 0, "left out %s too far out of order", english.Plural(r.report.Late, "line"))
	r.warnIf(d.noUnit, "durations are whole numbers, so their unit is in doubt, and requests count when they end; "+
		"give Caddy's duration_format with --duration-unit ms or ns")
	r.warnIf(d.subrequests, "the log has no ClientRequestSource, so subrequests of Cloudflare's Workers count as visits")
	r.warnIf(d.withPeer*2 > all && r.Policy.ClientIP.TrustedHops > 1,
		"X-Forwarded-For ends with the logged address, so the visitor may be misread; in nginx, log $http_x_forwarded_for and the peer")
	if without := all - d.withHeader; r.Format.ForwardedFor && without*20 >= all { // a few are health checks
		r.warn("%s of the requests have no X-Forwarded-For, and count for the peer's address", english.Percent(without, all))
	}
}
