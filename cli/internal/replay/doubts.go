package replay

import (
	"time"

	"weir/internal/english"
)

// Subtracting durations always reorders a log a little. Their unit is in doubt if it moves many lines far back.
const (
	farBack     = int64(10 * time.Second) // before the previous line
	minMoved    = 3                       // lines
	movedOneOut = 10                      // of so many lines
)

// doubts collects what the lines of a log leave open.
type doubts struct {
	unit        bool  // the assumed unit of durations looks wrong; set by include
	noUnit      bool  // durations have an unknown one, and are ignored
	subrequests bool  // may be among the requests
	withHeader  int64 // requests whose client is from X-Forwarded-For

	lines, moved    int64
	arrival, logged int64 // times of the previous line
}

func (d *doubts) add(r *record) {
	d.noUnit = d.noUnit || r.unitUnknown
	d.subrequests = d.subrequests || r.mayBeSubrequest
	if r.hasHeader {
		d.withHeader += r.copies
	}
	logged := r.at + int64(r.duration)
	if r.unitAssumed && logged >= d.logged && r.at < d.arrival-farBack {
		d.moved++
	}
	d.lines++
	d.arrival, d.logged = r.at, logged
}

// include adds the doubts about a whole log.
func (d *doubts) include(log *doubts) {
	if log.moved >= minMoved && log.moved*movedOneOut >= log.lines {
		d.unit = true
	}
	d.noUnit = d.noUnit || log.noUnit
	d.subrequests = d.subrequests || log.subrequests
	d.withHeader += log.withHeader
}

func (r *run) warnOfDoubts() {
	d, all := &r.report.doubts, r.report.Requests+r.report.Late
	r.warnIf(d.unit, "durations put a sorted log out of order, so their unit is in doubt; give it with --duration-unit")
	r.warnIf(d.unit && r.report.Late > 0, "left out %s too far out of order", english.Plural(r.report.Late, "line"))
	r.warnIf(d.noUnit, "durations are whole numbers, so their unit is in doubt, and requests count when they end; "+
		"give Caddy's duration_format with --duration-unit ms or ns")
	r.warnIf(d.subrequests, "the log has no ClientRequestSource, so subrequests of Cloudflare's Workers count as visits")
	if without := all - d.withHeader; r.Format.ForwardedFor && without*20 >= all { // a few are health checks
		r.warn("%s of the requests have no X-Forwarded-For, and count for the peer's address", english.Percent(without, all))
	}
}
