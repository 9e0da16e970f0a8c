package probe

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/english"
)

const countsAlone = "each process, machine or connection counts alone: keep the counts in a shared store, and check their key"

// causesOfNoLimit are the possible causes if no request is refused. They look alike from outside.
var causesOfNoLimit = []string{
	"the middleware comes after the route, or does not cover this path: add it before all routes",
	"the limiter or its store does not answer, and the application fails open: look in its log for a wrong address, token or certificate",
	"the response is refunded: refund, or leave uncounted, only outcomes that an abuser cannot get",
	"this route or caller has another limit, none, or one that only logs: check the limiter's rules",
	countsAlone,
	"the limit is higher, or refills faster than one request after another can spend it: lower it while you probe",
	"a refusal has the same status as a served request: answer it with 429",
}

// rejections are statuses that often precede the limiter, as for a missing CSRF token.
var rejections = []int{400, 403, 404, 405, 415, 422}

// reachLimit repeats the plain request, and reports whether the probed limit has refused it.
func (p *prober) reachLimit(ctx context.Context) (bool, error) {
	p.step = "limit"
	if err := p.sendFirst(ctx); err != nil {
		return false, err
	}
	most := p.Max
	if p.Expect > 0 {
		most = min(most, 2*p.Expect)
	}
	last := p.first
	for p.report.Served < most {
		got, err := p.sendPlain(ctx)
		switch {
		case err != nil:
			return false, err
		case p.isServed(got):
			p.report.Served++
			p.bodyVaries = p.bodyVaries || got.checksum != p.first.checksum
			last = got
		case got.isGlobal() && p.report.Served < p.Expect:
			p.awaitGlobal = true
		case got.isGlobal() && p.report.Served > p.Expect+p.Expect/4: // some units return while the probe runs
			p.report.add(Unsure, p.step, p.servedText()+", and then only the global limit refused. "+
				"Give the route's limit with --expect. If that limit is lower, it has not applied. Possible causes", causesOfNoLimit...)
			return false, nil
		default:
			p.refusal = got
			p.awaitGlobal = !got.isGlobal()
			p.reportRefusal()
			return true, nil
		}
	}
	p.reportNoRefusal(ctx, last, p.elapsed())
	return false, nil
}

// sendFirst sends the first plain request, whose response shows what a served request looks like. It fails if the request is
// refused, or may not have reached the handler.
func (p *prober) sendFirst(ctx context.Context) error {
	got, err := p.send(ctx, p.plain)
	switch {
	case err != nil:
		return err
	case p.isRefused(got):
		return fmt.Errorf("the first request was refused (%s). Wait, or reset the limit", got)
	case got.status == p.Served:
	case p.Served != 0:
		return fmt.Errorf("the first response has the status %d, not %d. Correct the request, or --served", got.status, p.Served)
	case got.status == 503: // nginx refuses with 503.
		return fmt.Errorf("the first response has the status 503. %s. Otherwise look in the server's log", p.adviseStatus(got))
	case got.status >= 500, slices.Contains(rejections, got.status):
		return fmt.Errorf("the first response has the status %d, so the request may not reach the handler. "+
			"Correct it, as with a CSRF token and its cookie. Give --served %[1]d only if the handler itself answers so, as to a wrong password", got.status)
	}
	p.first = got
	p.report.Served = 1
	p.early = 1
	return nil
}

// sendPlain returns a response that is either served or refused.
func (p *prober) sendPlain(ctx context.Context) (response, error) {
	got, err := p.send(ctx, p.plain)
	switch {
	case err != nil:
		return got, fmt.Errorf("%s, and then: %w", p.servedText(), err)
	case !p.isServed(got) && !p.isRefused(got):
		return got, fmt.Errorf("the status changed from %d to %d. %s", p.first.status, got.status, p.adviseStatus(got))
	case p.isServed(got) && p.elapsed() < p.Window/4:
		p.early++
	}
	return got, nil
}

func (p *prober) adviseStatus(got response) string {
	statuses := strings.ReplaceAll(strings.Trim(fmt.Sprint(p.Refused), "[]"), " ", ",")
	return fmt.Sprintf("If that is a refusal, the limit is spent: wait for its whole window, or reset it, and run again with --status %s,%d", statuses, got.status)
}

func (p *prober) servedText() string {
	if p.report.Served == 1 {
		return "1 request was served"
	}
	return english.Number(int64(p.report.Served)) + " requests were served"
}

func (p *prober) reportRefusal() {
	served := p.report.Served
	p.report.add(OK, p.step, fmt.Sprintf("%s, and the next was refused (%s)", p.servedText(), p.refusal))
	switch {
	case p.refusal.isGlobal():
		p.report.add(Note, p.step, "the global limit has refused. If you mean another one, raise global while you probe")
	case p.Expect == 0:
		p.report.skip("whether that is the intended limit; compare it with your rules, or give --expect")
	case served < p.Expect:
		p.report.add(Note, p.step, fmt.Sprintf("you expect %d. Earlier requests have spent some, or another limit has refused", p.Expect))
	case served > p.Expect:
		p.report.add(Note, p.step, fmt.Sprintf("you expect %d. The limit is higher, units have returned meanwhile, or another limit has refused", p.Expect))
	}
	if p.Expect > 0 && p.Window == 0 {
		p.report.skip("whether more than --expect requests are served in a window; give --window")
	}
	p.reportOtherWindow()
	// Once a full limit is spent, no unit returns sooner than a leaky bucket's first. The header may be rounded down.
	seconds, err := strconv.Atoi(p.refusal.header.Get("Retry-After"))
	returnsAfter := p.elapsed() + time.Duration(seconds+1)*time.Second
	if err == nil && p.Window > 0 && served >= p.Expect && returnsAfter < p.Window/time.Duration(p.Expect) {
		p.report.add(Note, p.step, fmt.Sprintf("Retry-After: %d does not fit --window. The window is shorter, a fixed one is about to end, or another limit has refused", seconds))
	}
}

// reportExcess compares the plain requests that were served, also after a refusal, with Expect. In a quarter of its
// window, a leaky bucket serves a quarter more, and a fixed window that ends serves twice as many.
func (p *prober) reportExcess() {
	if p.Window == 0 || p.early <= p.Expect+p.Expect/4+1 {
		return
	}
	level := Fault
	causes := []string{countsAlone, "the window is shorter, or the limit or its burst higher, than you expect"}
	if p.early <= 2*p.Expect {
		level = Unsure
		causes = append(causes, "a fixed window has ended during the run: run again")
	}
	p.report.Findings[0].Level = Note // The first refusal has not proved the limit after all.
	p.report.add(level, "limit", fmt.Sprintf("in all, %d undisguised requests were served within a quarter of --window, but you expect %d. Likely causes", p.early, p.Expect), causes...)
}

// mayBeTwoWindows sends one more request, and reports whether it is refused as in a fixed window that has just begun.
func (p *prober) mayBeTwoWindows(ctx context.Context) bool {
	got, err := p.sendPlain(ctx)
	endsAfter := p.elapsed() + time.Duration(got.retryAfter()+1)*time.Second
	endsTooSoon := got.retryAfter() > 0 && endsAfter < p.Window
	left, _ := p.first.remaining()
	wasAnnounced := left == p.report.Served-1 // Then a single count has served all requests.
	return err == nil && p.isRefused(got) && !endsTooSoon && !wasAnnounced
}

// reportNoRefusal reports that all requests were served. That is a fault, unless a working limit could explain it.
func (p *prober) reportNoRefusal(ctx context.Context, last response, took time.Duration) {
	level := Fault
	text := fmt.Sprintf("%s (%d), one at a time in %.1f s, and none was refused", p.servedText(), p.first.status, took.Seconds())
	if reason := p.whyInconclusive(last, took); reason != "" {
		level = Unsure
		text += ". " + reason
	} else if p.Expect > 0 && p.mayBeTwoWindows(ctx) {
		level = Unsure
		text += ", but the next was. Each process may count alone. Or a fixed window has ended meanwhile, so run again"
	}
	causes := causesOfNoLimit
	if p.first.header.Get("Location") != "" {
		causes = append([]string{"a redirect, as to https, precedes the limiter: probe its target"}, causes...)
	}
	p.report.add(level, p.step, text+". Possible causes", causes...)
	p.report.skip("concurrency limits, and limits that only delay, because they never refuse one request at a time")
	if p.isLikeLogin() && p.Window == 0 {
		p.report.skip("a limit whose window is shorter than a minute; give --window")
	}
	if p.Expect == 0 {
		p.report.skip("whether the intended limit was exceeded; give --expect")
	}
}

// usualLimit stands for a missing --expect. It is the global limit that weir policy init suggests, for each second.
const usualLimit = 50

// isLikeLogin reports whether the probe expects few requests that change data. A password's hash makes them slow, but
// their window is long.
func (p *prober) isLikeLogin() bool { return !p.plain.isSafe() && p.Expect > 0 && p.Expect < 10 }

// whyInconclusive explains why a working limit may have served every request. It returns "" if nothing explains that.
func (p *prober) whyInconclusive(last response, took time.Duration) string {
	before, announced := p.first.remaining()
	after, stillAnnounced := last.remaining()
	mayBeIntended := p.Expect == 0 || before < p.Expect
	counts := announced && stillAnnounced && mayBeIntended

	limit := cmp.Or(p.Expect, usualLimit)
	window := time.Second // A second is the shortest usual window.
	if p.isLikeLogin() {
		window = time.Minute
	}
	if counts && p.Expect > 0 {
		window = max(window, p.first.resetAfter())
	}
	window = cmp.Or(p.Window, window)
	// A limit serves --expect requests at once, which is half of those served. Returned units must explain the other half. The
	// factor gives timers a tenth of slack.
	returned := 1.1 * float64(limit) * took.Seconds() / window.Seconds()

	switch {
	case p.report.Served < 2*p.Expect:
		return fmt.Sprintf("Units may have returned meanwhile; give --max %d", 2*p.Expect)
	case counts && p.first.refillsWithinSecond() && last.refillsWithinSecond(): // later headers may be those of global
		return "Some limit counts, but refills too quickly. Lengthen its window while you probe"
	case counts && after == 0 && before > 0 && p.report.Served > before+1:
		return "A header says that 0 are left, so the limiter probably only logs, the application ignores its refusal, the refusal has the same status, or each process counts alone"
	case counts && after < before && p.Expect > 0:
		return fmt.Sprintf("Some limit counts (%d left), but units return quickly, or each process counts alone", after)
	case counts && after < before:
		return fmt.Sprintf("Some limit counts (%d left), but was not reached. If it is the intended one, lower it or raise --max", after)
	case returned >= float64(p.report.Served)/2:
		return fmt.Sprintf("That is too slow to test a limit such as %d in %s. Give your limit with --expect and --window, or lengthen its window while you probe", limit, window)
	}
	return ""
}

// remainder matches the units left in a header line: X-RateLimit-Remaining and its like, or a draft of RateLimit.
var remainder = regexp.MustCompile(`(?i)(?:^[\w-]*(?:remaining|left)[\w-]*: |[; ](?:r|a|remaining)=)(\d+)`)

// remaining returns the fewest units that any header says are left.
func (r response) remaining() (units int, announced bool) {
	var all []int
	for name, values := range r.header {
		line := name + ": " + strings.Join(values, ", ")
		if name != "Ratelimit" {
			line, _, _ = strings.Cut(line, "=") // a cookie may have the same parameters
		}
		for _, match := range remainder.FindAllStringSubmatch(line, -1) {
			if n, err := strconv.Atoi(match[1]); err == nil {
				all = append(all, n)
			}
		}
	}
	if all == nil {
		return 0, false
	}
	return slices.Min(all), true
}

// windowOfSecond matches a RateLimit-Policy whose last limit, which is the route's, has a window of one second.
var windowOfSecond = regexp.MustCompile(`;w=1(;[^,]*)?$`)

// resetAfter returns the time until all units have returned, which is at most the limit's window. It is 0 without the header.
func (r response) resetAfter() time.Duration {
	after, _ := time.ParseDuration(r.header.Get("X-RateLimit-Reset-After") + "s")
	return after
}

func (r response) refillsWithinSecond() bool {
	if after := r.resetAfter(); after > 0 {
		return after <= time.Second
	}
	return windowOfSecond.MatchString(r.header.Get("RateLimit-Policy"))
}
