package admin

import (
	"errors"
	"net/http"

	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/internal/records/history"
	"weir/limiter"
	"weir/policy"
	"weir/policy/fastjson"
)

// readCounts serves POST /v1/counts. It returns the counts that a refund or a reset would change, and changes nothing.
func (a *Admin) readCounts(r *server.Request) server.Answer {
	var req policy.Request
	if err := fastjson.Decode(r.Body, &req); err != nil {
		return server.BadRequest(err).Answer()
	}
	if !history.Corrects(req.Action) {
		return badRequest("action", "write refund, reset or charge").Answer()
	}
	req.Namespace = r.Namespace
	counts, err := a.Limiter.CountsOf(r.Context, &req, history.Origin{Support: r.IsFromSupport()})
	switch {
	case errors.Is(err, history.ErrNoCustomer):
		return (&server.Problem{Status: http.StatusForbidden, Detail: err.Error()}).Answer()
	case err != nil:
		return server.BadRequest(err).Answer()
	}
	return answer(struct {
		Counts []limiter.Count `json:"counts"`
	}{counts})
}

// purge serves POST /v1/purge: all nodes drop the counters that a flood of invented keys has left.
func (a *Admin) purge(r *server.Request) server.Answer {
	var req adminapi.PurgeRequest
	if err := fastjson.Decode(r.Body, &req); err != nil {
		return server.BadRequest(err).Answer()
	}
	if req.UpTo < 0 {
		return badRequest("up_to", "below 0; give the highest count to drop, or leave it out").Answer()
	}
	counters, unreached := a.Cluster.Purge(r.Context, req.UpTo, req.DryRun)
	names, whyNone := a.Engine.PurgeNames(r.Context, req.DryRun)
	if !req.DryRun {
		a.Log.Info("junk counts are dropped, as an operator asked", "up_to", req.UpTo, "counters", counters, "names", names, logAuthor(r), "unreached", unreached)
	}
	return answer(adminapi.Purged{Counters: &counters, DryRun: req.DryRun, Unreached: unreached, Names: names, NamesKept: whyNone})
}

// dismiss serves POST /v1/dismiss. All nodes then stop reporting lost counts, lost records, customers missing from lists of
// usage, and replaced quotas.
func (a *Admin) dismiss(r *server.Request) server.Answer {
	if err := fastjson.Decode(r.Body, new(struct{})); err != nil {
		return server.BadRequest(err).Answer()
	}
	partitions, unreached := a.Cluster.Dismiss(r.Context)
	gaps, gapsErr := a.Engine.DismissGaps(r.Context)
	quotas, quotasErr := a.Engine.DismissReplacements(r.Context)
	if err := errors.Join(gapsErr, quotasErr); err != nil {
		return (&server.Problem{Status: http.StatusServiceUnavailable, Detail: err.Error()}).Answer()
	}
	a.Log.Info("lost counts are dismissed, as an operator asked", "partitions", partitions, logAuthor(r), "unreached", unreached)
	return answer(adminapi.Dismissed{Partitions: &partitions, Unreached: unreached, Gaps: gaps, ReplacedQuotas: quotas})
}
