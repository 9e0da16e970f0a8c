// Package probe finds out from outside whether a rate limit holds. It repeats a request until the server refuses it,
// and then sends it in disguises.
//
// It sends one request at a time. Concurrent requests hold their units, so they would be refused even if the
// application refunded every one.
//
// # Findings
//
// No limit applies, or not the intended one, if more than twice --expect requests in a row are served within --window,
// or twice as many and the headers rule out the end of a fixed window. Without --expect, all --max requests must be
// served, at over 110 a second.
//
// Each process counts alone, or the window is too short, if more than twice --expect plain requests are served in the
// first quarter of --window, also after a refusal.
//
// A disguise is a fault if it is served right after a refusal, five times of five, or as often as a limit of 2 to 4
// allows before units can return. If another handler may have answered, the finding is only a note. A forged credential
// is only a note, too, unless the request lacks that header and each forged value proves to have its own count.
//
// The result is unsure if the limit may have refilled, or if only the global bucket has refused. It is unsure if the request
// lacks a credential's header, and one forged value gets the same 2xx --max times. It is also unsure for an excess that the end
// of a fixed window would explain: twice --expect requests in a row or, in the first quarter of a --window, more than 1.25 ×
// --expect + 1.
//
// The probe drops the conditional headers of a GET.
package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"weir/internal/english"
)

// Options are the flags of weir probe, which errors and findings name.
type Options struct {
	URL     string
	Method  string   // Method is GET by default, or POST with Data.
	Headers []string // Headers has lines such as "Name: value".
	Data    []string // Data has the parts of the body.
	Other   []string // Other has the headers that make the request another user's.
	Yes     bool     // Yes allows hosts other than loopback, and methods other than GET and HEAD.

	Expect  int           // Expect is the intended limit, or 0 if that is unknown.
	Window  time.Duration // Window is the window of Expect, or 0 if that is unknown.
	Max     int           // Max bounds the requests before the first refusal. 0 selects the method's default.
	Refused []int         // Refused has the statuses of a refusal.
	Served  int           // Served is the status of a served request. 0 selects that of the first response.

	Timeout   time.Duration // Timeout limits one request, with its response's body.
	Transport http.RoundTripper
	Now       func() time.Time
	Sleep     func(time.Duration)
	Progress  func(requests int, step string) // Progress is called before each request.
}

// A prober holds the state of one run.
type prober struct {
	Options
	plain  request
	report Report
	step   string // step names the present step, for Progress and for findings.
	serial int    // serial makes each forged value new.

	first       response  // first shows what the response to a served request looks like.
	bodyVaries  bool      // bodyVaries is true if plain requests get different bodies.
	refusal     response  // refusal is the first refusal by the probed limit.
	awaitGlobal bool      // awaitGlobal is true if weir's global limit is not the probed one, so the probe waits it out.
	refills     int       // refills counts the plain requests that were served after refusal.
	start       time.Time // start is when the run began.
	early       int       // early counts the plain requests that were served in the first quarter of Window.
}

// Run probes a URL. After an error in the options it has sent nothing. Later errors are findings of the report.
func Run(ctx context.Context, o Options) (*Report, error) {
	plain, err := newRequest(o)
	if err != nil {
		return nil, err
	}
	other, err := parseHeaders("--other", o.Other)
	if err != nil {
		return nil, err
	}
	if plain.isSafe() {
		o.Max = cmp.Or(o.Max, 2000)
	} else {
		o.Max = cmp.Or(o.Max, 100)
	}
	if err := errors.Join(o.validateNumbers(), o.requireConsent(plain)); err != nil {
		return nil, err
	}
	p := &prober{Options: o, plain: plain, serial: rand.IntN(1 << 30), start: o.Now(), report: Report{Verdict: OK}}
	p.dropConditions()
	if err := p.run(ctx, other); err != nil {
		p.report.add(Unsure, p.step, err.Error())
	}
	return &p.report, nil
}

func (p *prober) run(ctx context.Context, other http.Header) error {
	reached, err := p.reachLimit(ctx)
	if !reached {
		p.report.skip("disguises, and whether users share a count")
		return err
	}
	defer p.reportExcess()
	p.report.skip("keys from the body or a path parameter, and whether visitors share a proxy's address")
	if err := p.tryDisguises(ctx); err != nil {
		p.report.skip("the remaining disguises, and whether users share a count")
		return err
	}
	return p.tryOtherUser(ctx, other)
}

// dropConditions removes the conditional headers of a browser's copied request. A write keeps them: they protect its data.
func (p *prober) dropConditions() {
	if !p.plain.isSafe() {
		return
	}
	var dropped []string
	for _, name := range []string{"If-None-Match", "If-Modified-Since", "If-Match", "If-Unmodified-Since", "If-Range"} {
		if p.plain.header[name] != nil {
			p.plain.header.Del(name)
			dropped = append(dropped, name)
		}
	}
	if dropped != nil {
		const reason = ", because a 304 or 412 does not show which handler has answered"
		p.report.add(Note, "request", "the probe has dropped "+english.List(dropped, "and")+reason)
	}
}

func (p *prober) elapsed() time.Duration { return p.Now().Sub(p.start) }

func (o Options) validateNumbers() error {
	isInvalid := func(status int) bool { return status < 100 || status > 599 }
	switch {
	case o.Expect < 0:
		return errors.New("--expect is negative")
	case o.Window > 0 && o.Expect == 0:
		return errors.New("--window needs --expect")
	case o.Max < 2:
		return errors.New("--max must be at least 2")
	case o.Expect >= o.Max:
		return fmt.Errorf("%d requests cannot exceed a limit of %d; give --max %d", o.Max, o.Expect, 2*o.Expect)
	case o.Timeout <= 0:
		return errors.New("--max-time must be more than 0 seconds")
	case len(o.Refused) == 0, slices.ContainsFunc(o.Refused, isInvalid):
		return errors.New("--status needs statuses from 100 to 599")
	case o.Served != 0 && isInvalid(o.Served):
		return errors.New("--served needs a status from 100 to 599")
	case slices.Contains(o.Refused, o.Served):
		return errors.New("--served and --status must differ")
	}
	return nil
}

func (o Options) requireConsent(r request) error {
	const advice = "The requests are real: they spend the limit, and can start a block. Use staging and a test account, and give --yes"
	switch {
	case o.Yes:
		return nil
	case !isLoopback(r.url.Hostname()):
		return errors.New("the host is not loopback. " + advice)
	case !r.isSafe():
		return fmt.Errorf("%s may change data. %s", r.method, advice)
	}
	return nil
}
