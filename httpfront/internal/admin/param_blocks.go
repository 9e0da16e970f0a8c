package admin

import (
	"slices"
	"strings"
	"time"

	"weir/cluster"
	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/internal/records/history"
	"weir/internal/records/override"
	"weir/limiter"
)

// The block of a param's value is stored as an override, because only the planner knows the params of a request.

// describeParamBlock describes an override that blocks a param's value.
func (a *Admin) describeParamBlock(o *limiter.Override) adminapi.Block {
	info := a.describeBlock(cluster.Block{Caller: a.Customers.SubjectHash(o.Subject), Rest: max(0, o.Until.Sub(a.Now())), Reason: o.Reason, By: o.By})
	info.Verified = o.Verified
	info.Params = o.JSON().Params
	return info
}

// blockedSubject returns the param's value that a request to block or unblock names, either in params or by the hash of a value
// that is blocked. The subject is zero if the request names a caller.
func (a *Admin) blockedSubject(ref *adminapi.CallerRef) (limiter.Subject, error) {
	if ref.Params == nil {
		if ref.Hash == "" || ref.Caller != nil {
			return limiter.Subject{}, nil
		}
		blocks := a.Customers.BlockedParams()
		if i := slices.IndexFunc(blocks, func(o limiter.Override) bool {
			return strings.EqualFold(ref.Hash, hashText(a.Customers.SubjectHash(o.Subject)))
		}); i >= 0 {
			return blocks[i].Subject, nil
		}
		return limiter.Subject{}, nil
	}
	subject, ok := (&override.JSON{Params: ref.Params}).Subject()
	if !ok || ref.Caller != nil || ref.Hash != "" {
		return limiter.Subject{}, badRequest("params", "give one entry, and neither caller nor caller_hash")
	}
	return subject, a.Customers.ValidateSubject(subject)
}

func (a *Admin) blockParam(r *server.Request, origin history.Origin, s limiter.Subject, duration time.Duration) server.Answer {
	o := limiter.Override{Subject: s, Name: limiter.BlockName, Blocked: true, Until: a.Now().Add(duration), Reason: origin.Reason, By: origin.By}
	o.Verified = origin.Verified // Only the answer needs this.
	set, err := a.Customers.SetOverrides(history.WithOrigin(r.Context, origin), origin.By, o)
	if err != nil {
		return server.BadRequest(err).Answer()
	}
	return answer(adminapi.Blocked{Block: a.describeParamBlock(&o), Written: adminapi.Written(set.Written)})
}

func (a *Admin) unblockParam(r *server.Request, origin history.Origin, s limiter.Subject) server.Answer {
	was, w, err := a.Customers.RemoveOverride(history.WithOrigin(r.Context, origin), origin.By, s, limiter.BlockName)
	if err != nil {
		return server.BadRequest(err).Answer()
	}
	return answer(adminapi.Unblocked{Caller: hashText(a.Customers.SubjectHash(s)), Was: was, Written: adminapi.Written(w)})
}
