package httpfront

import (
	"weir/httpfront/server"
	"weir/internal/fastjson"
	"weir/limiter"
)

// check serves POST /v1/check.
func (f *Front) check(r *server.Request) server.Answer {
	c := f.checks.Get().(*limiter.Checks)
	defer f.checks.Put(c)
	body, err := fastjson.ReadChecks(r.Body, c.Limits[:0])
	if err != nil {
		return server.BadRequest(err).Answer()
	}
	c.Action, c.Limits, c.Each = body.Action, body.Limits, body.Each
	if err := f.limiter.Check(r.Context, c); err != nil {
		return server.BadRequest(err).Answer()
	}
	f.recordChecks(r, c)
	r.Scratch = c.AppendJSON(r.Scratch[:0])
	return server.JSON(r.Scratch)
}

// recordChecks records one decision about all limits, or one about each. Only takes
// count as decisions.
func (f *Front) recordChecks(r *server.Request, c *limiter.Checks) {
	record := func(allowed, takes bool) {
		r.Span.AddDecision(allowed, c.Degraded)
		if takes {
			f.recent.Record(0, allowed, c.Degraded)
		}
	}
	if !c.Each {
		r.Span.AddRequests(1)
		record(c.Allowed(), c.Takes())
		return
	}
	r.Span.AddRequests(len(c.Limits))
	for i := range c.Limits {
		record(c.Result(i).Allowed, c.Action.Takes() && c.Limits[i].Cost > 0)
	}
}
