package admin

import (
	"errors"
	"fmt"
	"net/http"

	"weir/httpfront/internal/server"
	"weir/internal/records/history"
	"weir/limiter/customers"
	"weir/policy/fastjson"
)

// correct serves POST /v1/correct. It refunds or resets one count that /v1/why or /v1/usage has shown.
func (a *Admin) correct(r *server.Request) server.Answer {
	if p := r.ValidateQuery("by", "reason"); p != nil {
		return p.Answer()
	}
	origin, p := r.Origin()
	if p != nil {
		return p.Answer()
	}
	var c customers.Correction
	if err := fastjson.Decode(r.Body, &c); err != nil {
		return server.BadRequest(err).Answer()
	}
	if len(c.Key) > maxParams {
		return badRequest("key", fmt.Sprintf("%d parts, at most %d", len(c.Key), maxParams)).Answer()
	}
	result, err := a.Customers.Correct(r.Context, c, origin)
	problem := func(status int) server.Answer { return (&server.Problem{Status: status, Detail: err.Error()}).Answer() }
	switch {
	case errors.Is(err, history.ErrNoCustomer):
		return problem(http.StatusForbidden)
	case errors.Is(err, customers.ErrNoSuchCount), errors.Is(err, customers.ErrAmbiguous):
		return problem(http.StatusConflict)
	case errors.Is(err, customers.ErrUnread):
		return problem(http.StatusServiceUnavailable)
	case errors.Is(err, customers.ErrUnconfirmed):
		a.logCorrection(&c, origin, result.Before, "unknown")
		return problem(http.StatusServiceUnavailable)
	case err != nil:
		return server.BadRequest(err).Answer()
	}
	if history.Corrects(c.Action) {
		a.logCorrection(&c, origin, result.Before, result.After)
	}
	return answer(result)
}

// logCorrection logs the correction of a count. It names the customers by their hashes, because a param may be a secret.
func (a *Admin) logCorrection(c *customers.Correction, origin history.Origin, before int64, after any) {
	var hashes []string
	for _, s := range c.Subjects() {
		hashes = append(hashes, hashText(a.Customers.SubjectHash(s)))
	}
	attributes := []any{"action", c.Action, "bucket", c.Bucket, "customers", hashes, "before", before, "after", after}
	if c.Units != nil {
		attributes = append(attributes, "units", *c.Units)
	}
	if origin.Reason != "" {
		attributes = append(attributes, "reason", origin.Reason)
	}
	a.Log.Info("a count is corrected, as an operator asked", append(attributes, origin.Attr())...)
}
