package replay

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"weir/internal/english"
)

// A duration without a unit counts as seconds. That unit is ambiguous if some requests then seem slow, and hardly any seems
// quick. Some requests are quick even in a log of long polls.
const (
	slow        = 10 * time.Second
	minSlow     = 3                     // minSlow is the least number of slow lines that counts as evidence.
	quick       = 20 * time.Millisecond // The quickest lines of morgan, which writes milliseconds, have just over 0.02.
	quickOneOut = 20                    // At least one in quickOneOut lines must be quick.
)

const (
	ambiguousUnitWarning = "durations that name no unit would put a sorted log out of order, so their unit is in doubt; " +
		"pass --duration-unit s for seconds, as nginx writes them, or ms, as morgan does"
	hopsRemedy = "if a balancer sends X-Forwarded-For, and Caddy's trusted_proxies lists it, pass --forwarded-for; if further proxies " +
		"follow the logging one, see --missing-hops; otherwise lower trusted_hops, or leave out direct requests with --exclude-path"
	namesRemedy = "pass --refused-names account if those names have had the right password, and otherwise --refused-names address"
)

// ambiguities collects what the lines of a log leave open. Each log has its own, and the report has their sum.
type ambiguities struct {
	unit        bool  // unit is true if the assumed unit of durations looks wrong. Only include sets it.
	noUnit      bool  // noUnit is true if durations have an unknown unit, and are ignored.
	subrequests bool  // subrequests is true if Cloudflare's subrequests may be among the requests.
	withHeader  int64 // withHeader counts the requests whose client is from X-Forwarded-For.
	accounts    int64 // accounts counts the requests that count for their address, although their user name may be an account.

	twoAddresses bool // twoAddresses is true if a line begins with two addresses, and does not show which is the client.

	assumed, slow, quick int64 // These count the lines whose duration has an assumed unit: all, the slow ones and the quick ones.

	order        lineOrder // order examines the lines whose time is assumed to be the arrival.
	timeIsOpen   bool      // timeIsOpen is true if the order in some log does not confirm that assumption. Only include sets it.
	suggestsEnds bool      // suggestsEnds is true if the order in some log speaks against it. Only include sets it.

	// The remaining fields depend on the policy, so only a report has them.
	fewHops     int64  // fewHops counts the requests that have too few addresses for a bucket to find the client.
	twoReadings int64  // twoReadings counts the requests whose client depends on whether the logged header is complete.
	example     string // example has the place and the header of the first such request.
}

func (a *ambiguities) add(r *rawEntry) {
	a.noUnit = a.noUnit || r.unitUnknown
	a.subrequests = a.subrequests || r.mayBeSubrequest
	a.twoAddresses = a.twoAddresses || r.hasTwoAddresses
	if r.hasHeader {
		a.withHeader += r.copies
	}
	if r.hasAmbiguousAccount {
		a.accounts += r.copies
	}
	if r.mayBeArrival {
		a.order.add(r)
	}
	if !r.unitAssumed {
		return
	}
	a.assumed++
	if r.took > slow {
		a.slow++
	} else if r.took < quick {
		a.quick++
	}
}

func (a *ambiguities) addTwoReadings(e *entry) {
	if a.twoReadings++; a.example == "" {
		a.example = fmt.Sprintf("%s:%d has %.200q", e.source.name, e.line, cmp.Or(e.relayed, e.address))
	}
}

// include adds the ambiguities of a whole log.
func (a *ambiguities) include(log *ambiguities) {
	if log.slow >= minSlow && log.quick*quickOneOut < log.assumed {
		a.unit = true
	}
	a.timeIsOpen = a.timeIsOpen || log.order.isOpen()
	a.suggestsEnds = a.suggestsEnds || log.order.suggestsEnds()
	a.noUnit = a.noUnit || log.noUnit
	a.subrequests = a.subrequests || log.subrequests
	a.twoAddresses = a.twoAddresses || log.twoAddresses
	a.withHeader += log.withHeader
	a.accounts += log.accounts
}

var errTwoAddresses = errors.New("the visitor is in doubt, because lines begin with two addresses; " +
	"pass --header-position first if X-Forwarded-For stands before the peer's address, or --header-position last if it follows, " +
	"and --forwarded-for if a proxy of yours sets that header")

// headerAmbiguity returns an error if X-Forwarded-For cannot be distinguished from the peer, or if the log may have the header as
// a node gets it. The sign of that is that many lines have two readings: in a proxy's log, only the few visitors who send the
// header themselves have enough entries for both.
func (r *Report) headerAmbiguity() error {
	a := &r.ambiguities
	if a.twoAddresses {
		return errTwoAddresses
	}
	compared := min(cmp.Or(a.withHeader, r.Requests), r.Counted) // requests without a limit must not dilute the others
	if a.twoReadings*20 < max(compared, 1) {
		return nil
	}
	return fmt.Errorf("the visitor is in doubt, because the log does not show whether X-Forwarded-For is complete (%s); "+
		"pass --missing-hops 0 if it is logged as a node gets it (by an application, by Envoy, or as $proxy_add_x_forwarded_for), "+
		"or --missing-hops 1 if your last proxy logs it as it arrives ($http_x_forwarded_for)", a.example)
}

var errAmbiguousTime = errors.New("the log does not show that its times are those of the arrivals, as weir has assumed; " + timeRemedy)

// timeAmbiguity returns an error if the log's times are probably not arrivals, or if "0 refused" would rest on the unconfirmed
// assumption that they are.
func (r *Report) timeAmbiguity() error {
	unconfirmedPass := r.ambiguities.timeIsOpen && r.Refused == 0
	if r.ambiguities.suggestsEnds || unconfirmedPass {
		return errAmbiguousTime
	}
	return nil
}

func (r *run) warnOfAmbiguities() {
	a, all := &r.report.ambiguities, r.report.Requests+r.report.Late
	if err := r.report.headerAmbiguity(); err != nil {
		r.warn("%v", err)
	}
	r.warnIf(a.timeIsOpen, "%v", errAmbiguousTime)
	r.warnIf(a.unit, "%s", ambiguousUnitWarning)
	r.warnIf(a.unit && r.report.Late > 0, "left out %s too far out of order", english.Plural(r.report.Late, "line"))
	r.warnIf(a.noUnit, "durations are whole numbers, so their unit is in doubt, and requests count when they end; "+
		"give Caddy's duration_format with --duration-unit ms or ns")
	r.warnIf(a.subrequests, "the log has no ClientRequestSource, so subrequests of Cloudflare's Workers count as visits")
	r.warnIf(a.accounts > 0, "counted %s by address, whose name the server had never let in; %s",
		english.Plural(a.accounts, "request"), namesRemedy)
	r.warnIf(a.fewHops > 0, "too few addresses for trusted_hops: %s", hopsRemedy)
	// A few requests without the header are health checks.
	if without := all - a.withHeader; r.Format.ForwardedFor && without*20 >= all {
		r.warn("%s of the requests have no X-Forwarded-For, and so only the peer's address", english.Percent(without, all))
	}
}
