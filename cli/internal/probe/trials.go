package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"weir/internal/english"
)

// A trial sends plain requests until one is refused, and then one in disguise. A unit may return between the two, so a
// single trial proves nothing.
const (
	trials        = 5  // trials is how often a disguise must be served, unless a smaller limit allows fewer.
	controlTrials = 10 // controlTrials is the number of trials without a disguise. At most one may be served.
)

var errRefills = errors.New("the limit refills too quickly to tell a disguise from luck, or each process counts alone. Lengthen its window while you probe, or share the counts")

// exhaust sends plain requests until one is refused.
func (p *prober) exhaust(ctx context.Context) error {
	for range 2*max(p.report.Served, p.Expect) + 10 { // a new window may begin
		if p.refills >= p.Max {
			return errRefills
		}
		got, err := p.sendPlain(ctx)
		if err != nil || p.isRefused(got) {
			return err
		}
		p.refills++
	}
	return errors.New("the refusals have stopped. The application may fail open: look in its log. Or each process counts alone. If the limit has only refilled, lengthen its window while you probe")
}

// runControlTrials runs trials without a disguise. It returns errRefills if the limit refills so quickly that more than one is
// served.
func (p *prober) runControlTrials(ctx context.Context) error {
	served := 0
	for range controlTrials {
		if err := p.exhaust(ctx); err != nil {
			return err
		}
		got, err := p.sendPlain(ctx)
		if err != nil {
			return err
		}
		if p.isServed(got) {
			served++
			p.refills++
		}
		if served > 1 {
			return errRefills
		}
	}
	return nil
}

// An outcome is the result of a disguise's trials.
type outcome struct {
	served  int      // served counts the trials in a row in which the disguise was served.
	sample  response // sample is the last response in which it was served.
	last    response // last is the last response to the disguise.
	failure error    // failure is why the disguise got no response. A firewall may drop only disguised requests.
}

// runTrials runs up to n trials, while the disguise is served.
func (p *prober) runTrials(ctx context.Context, d disguise, n int) (outcome, error) {
	p.step = d.name
	var o outcome
	for o.served < n {
		if err := p.exhaust(ctx); err != nil {
			return o, err
		}
		p.serial++
		o.last, o.failure = p.send(ctx, d.apply(p.serial))
		if o.failure != nil || !p.isServed(o.last) {
			break
		}
		o.served++
		o.sample = o.last
	}
	return o, nil
}

func (p *prober) tryDisguises(ctx context.Context) error {
	p.step = "disguises"
	if err := p.runControlTrials(ctx); err != nil {
		return err
	}
	all, useless := 0, 0
	for _, f := range familiesOf(p.plain) {
		n, err := p.tryFamily(ctx, f)
		if err != nil {
			return err
		}
		all += len(f.disguises)
		useless += n
	}
	noun := "disguise"
	if useless < all {
		noun = "other disguise"
	}
	if useless > 0 {
		p.report.add(OK, "disguises", english.Plural(int64(useless), noun))
	}
	if p.plain.isSafe() {
		p.report.skip("method overrides, because they need a POST")
	}
	return nil
}

// tryFamily reports on the disguises of a family, and returns how many did not get around the limit.
func (p *prober) tryFamily(ctx context.Context, f family) (useless int, err error) {
	servesAnything := false
	if f.control != nil {
		got, err := p.send(ctx, *f.control)
		servesAnything = err == nil && p.isServed(got)
	}
	for _, d := range f.disguises {
		o, err := p.runTrials(ctx, d, trials)
		isRefused := func() bool { return err == nil && o.failure == nil && o.served < 2 } // once may be luck
		for isRefused() && d.otherwise != nil {
			d = *d.otherwise
			o, err = p.runTrials(ctx, d, trials)
		}
		switch {
		case err != nil:
			return 0, err
		case o.failure != nil:
			p.report.skip(d.name + ", which got no response")
		case o.served > 0 && servesAnything:
			p.report.skip(f.unexamined)
		case o.served == trials, p.hasOwnCount(o):
			if err := p.reportServed(ctx, f, d, o.sample); err != nil {
				return 0, err
			}
		case o.served >= max(2, p.report.Served):
			p.report.add(Unsure, d.name, fmt.Sprintf("%s was served %d times beyond the limit, but units may have returned. Lengthen the window while you probe. If it has a count of its own: %s", d.name, o.served, f.remedy))
		case o.served >= 2, o.served == p.report.Served && p.refills == 0:
			p.report.add(Note, d.name, fmt.Sprintf("%s was served %s beyond the limit, so it may have a count of its own. %s", d.name, english.Plural(int64(o.served), "time"), f.remedy))
		default:
			useless++
		}
	}
	return useless, nil
}

// hasOwnCount reports whether a disguise was served as often as the plain request, which returning units do not explain.
func (p *prober) hasOwnCount(o outcome) bool {
	if o.served < max(2, p.report.Served) { // once is too little, because a fixed window may have ended
		return false
	}
	if p.Window > 0 {
		return p.elapsed() < p.Window
	}
	return p.refills == 0
}

// judgeCredential returns Fault if a forged credential selects its own count: one value is refused in the end, and stays refused
// while new values are served. It returns Unsure if that one value always succeeds, and otherwise Note.
func (p *prober) judgeCredential(ctx context.Context, d disguise) (Level, error) {
	succeeds := p.first.status < 300
	most := p.Max  // keys often have a higher limit
	if !succeeds { // the credential may be rejected, and many failures can start a penalty
		most = 2*max(p.report.Served, p.Expect) + 10
	}
	spent := fixed(d.name, d.apply(p.serial))
	o, err := p.runTrials(ctx, spent, most)
	if succeeds && o.served == most {
		return Unsure, nil
	}
	// A shared count may refill, but not by exactly 1, 2 and 3 units in turn.
	for n := 1; err == nil && p.isRefused(o.last); n++ {
		if n > 3 {
			return Fault, nil
		}
		if o, err = p.runTrials(ctx, d, n); o.served < n {
			break
		}
		o, err = p.runTrials(ctx, spent, 1)
	}
	return Note, cmp.Or(err, o.failure)
}

// reportServed reports a disguise that was served in all its trials, unless luck explains that.
func (p *prober) reportServed(ctx context.Context, f family, d disguise, got response) error {
	err := p.runControlTrials(ctx) // the server may have slowed down since the first control
	level := Note
	addsHeader := len(d.apply(0).header) > len(p.plain.header) // Otherwise the user has given the header with -H.
	if err == nil && f.isCredential && addsHeader {
		level, err = p.judgeCredential(ctx, d)
	}
	switch {
	case err != nil:
		return err
	case level == Unsure:
		p.report.add(Unsure, d.name, fmt.Sprintf("%s is served beyond the limit (%d), and one value %d times more. It turns the limit off, or has a higher one: lower that while you probe. %s", d.name, got.status, p.Max, f.remedy))
		return nil
	case f.isCredential && level == Note:
		p.report.add(Note, d.name, fmt.Sprintf("%s is served beyond the limit (%d), but may be rejected before it, or count by address. If not: %s", d.name, got.status, f.remedy))
		return nil
	}
	if d.name == "a new X-Forwarded-For" && isLoopback(p.plain.url.Hostname()) {
		f.remedy += ". Some servers trust it from loopback: start uvicorn with --no-proxy-headers"
	}
	isSame := got.header.Get("Content-Type") == p.first.header.Get("Content-Type")
	if f.reroutes {
		isSame = isSame && p.hasSameTarget(got) && p.hasSameBody(got, d.apply(0).method)
	}
	if isSame {
		p.report.add(Fault, d.name, d.name+" gets around the limit. "+f.remedy)
	} else {
		p.report.add(Note, d.name, fmt.Sprintf("%s is served beyond the limit (%d), but perhaps by another handler. If it is the same: %s", d.name, got.status, f.remedy))
	}
	return nil
}

// hasSameTarget reports whether a response redirects as the first did. A redirect to the probed path does not count,
// because a router sends /login/ there, too.
func (p *prober) hasSameTarget(got response) bool {
	location := got.header.Get("Location")
	if location != p.first.header.Get("Location") {
		return false
	}
	if location == "" {
		return true
	}
	target, err := p.plain.url.Parse(location)
	return err == nil && target.RequestURI() != p.plain.url.RequestURI()
}

func (p *prober) hasSameBody(got response, method string) bool {
	switch {
	case method == http.MethodHead && p.plain.method == http.MethodGet:
		return p.first.length > 0 && got.header.Get("Content-Length") == strconv.FormatInt(p.first.length, 10)
	case p.bodyVaries: // as by a time or a token
		return got.length == p.first.length
	}
	return got.checksum == p.first.checksum
}

// tryOtherUser finds out whether the user of --other is still served while the probed limit is spent.
func (p *prober) tryOtherUser(ctx context.Context, header http.Header) error {
	const question = "whether users share a count"
	if len(header) == 0 {
		p.report.skip(question + "; give --other")
		return nil
	}
	n := min(p.report.Served, trials) // the other user has a limit, too
	o, err := p.runTrials(ctx, fixed("another user", p.plain.withHeaders(header)), n)
	switch {
	case err != nil:
		return err
	case o.failure != nil:
		p.report.skip(question + ", because the other user got no response")
	case o.served == n:
		p.report.add(OK, p.step, "the other user is still served")
	case !p.isRefused(o.last):
		p.report.skip(fmt.Sprintf("%s, because the other user gets the status %d; correct --other", question, o.last.status))
	case o.served > 0:
		p.report.skip(question + ", because the other user was served and then refused; reset both counts")
	default:
		p.report.add(Note, p.step, "the other user was refused at once, so both seem to share a count. "+
			"Unless the limit is by address or organisation, authenticate before the limiter, and give it the account")
	}
	return nil
}
