package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/cluster"
	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/internal/records/blocks"
	"weir/internal/records/history"
	"weir/limiter"
	"weir/policy"
	"weir/policy/fastjson"
)

// namedBlock describes a block, with the account or the network behind its hash if weir knows that.
type namedBlock struct {
	adminapi.Block
	history.Blocked
}

func (a *Admin) describeBlock(b cluster.Block) adminapi.Block {
	rest := (b.Rest + time.Millisecond - 1).Truncate(time.Millisecond)
	verified := b.By != "" && b.By == a.Customers.History.Blocked(b.Caller).VerifiedBy
	end := a.Now().Add(rest).Truncate(time.Millisecond).UTC()
	return adminapi.Block{
		Caller: hashText(b.Caller), RetryAfter: rest.Seconds(), EndsAt: end, Reason: b.Reason, By: b.By, Verified: verified,
	}
}

const maxBy = 64 // bytes of an operator's name

// block serves POST /v1/block.
func (a *Admin) block(r *server.Request) server.Answer {
	var req adminapi.BlockRequest
	if err := fastjson.Decode(r.Body, &req); err != nil {
		return server.BadRequest(err).Answer()
	}
	caller, subject, err := a.target(&req.CallerRef)
	if err != nil {
		return server.BadRequest(err).Answer()
	}
	duration, err := policy.ParseWindow(req.For)
	switch {
	case req.For == "":
		return badRequest("for", "missing; say for how long, such as 1h").Answer()
	case err != nil || duration > blocks.MaxDuration:
		return badRequest("for", fmt.Sprintf("%q is no duration between 1ms and 30d, such as 1h", req.For)).Answer()
	case len(req.Reason) > blocks.MaxNote:
		return badRequest("reason", fmt.Sprintf("%d bytes, at most %d", len(req.Reason), blocks.MaxNote)).Answer()
	case strings.ContainsRune(req.Reason, 0):
		return badRequest("reason", "it contains the character 0").Answer()
	case len(req.By) > maxBy:
		return badRequest("by", fmt.Sprintf("%d bytes, at most %d", len(req.By), maxBy)).Answer()
	}
	origin, _ := r.Origin() // Only the query's reason can be invalid, and this endpoint takes the reason from the body.
	origin.Reason = req.Reason
	if !origin.Verified {
		origin.By = cmp.Or(req.By, origin.By)
	}
	if subject.Param != "" {
		return a.blockParam(r, origin, subject, duration)
	}
	identity := a.identityOf(&req.CallerRef, caller)
	if origin.Support && identity.Account == "" {
		return notForSupport("name an account or a param").Answer()
	}
	bytesLeft := max(0, blocks.MaxNote-len(req.Reason)-1)
	req.By = strings.ToValidUTF8(origin.By[:min(len(origin.By), bytesLeft)], "")
	identity.VerifiedBy = ""
	if origin.Verified {
		identity.VerifiedBy = req.By
	}
	before := a.Cluster.Blocked(caller)
	block := cluster.Block{Caller: caller, Rest: duration, Reason: req.Reason, By: req.By}
	unreached, err := a.Cluster.Block(r.Context, block)
	if err != nil {
		return (&server.Problem{Status: http.StatusServiceUnavailable, Detail: err.Error()}).Answer()
	}
	a.auditBlock(r.Context, origin, identity, caller, before, duration)
	a.Log.Info("a caller is blocked", "caller_hash", hashText(caller), "for", duration.String(), "reason", req.Reason, origin.Attr(), "unreached", unreached)
	return answer(adminapi.Blocked{Block: a.describeBlock(block), Written: adminapi.Written{Unreached: unreached}})
}

// unblock serves POST /v1/unblock. It also succeeds if the caller was not blocked.
func (a *Admin) unblock(r *server.Request) server.Answer {
	var req adminapi.CallerRef
	if err := fastjson.Decode(r.Body, &req); err != nil {
		return server.BadRequest(err).Answer()
	}
	caller, subject, err := a.target(&req)
	if err != nil {
		return server.BadRequest(err).Answer()
	}
	origin, p := r.Origin()
	switch {
	case p != nil:
		return p.Answer()
	case subject.Param != "":
		return a.unblockParam(r, origin, subject)
	}
	identity := a.identityOf(&req, caller)
	if origin.Support && identity.Account == "" {
		return notForSupport("name an account or a param").Answer()
	}
	before := a.Cluster.Blocked(caller)
	was, unreached := a.Cluster.Unblock(r.Context, caller)
	a.auditBlock(r.Context, origin, identity, caller, before, 0)
	a.Log.Info("a caller is no longer blocked", "caller_hash", hashText(caller), "was_blocked", was, origin.Attr(), "unreached", unreached)
	return answer(adminapi.Unblocked{Caller: hashText(caller), Was: was, Written: adminapi.Written{Unreached: unreached}})
}

// listBlocks serves GET /v1/blocks.
func (a *Admin) listBlocks(*server.Request) server.Answer {
	list := struct {
		Blocks []namedBlock `json:"blocks"`
	}{[]namedBlock{}}
	for _, b := range a.Cluster.Blocks() {
		identity := a.Customers.History.Blocked(b.Caller)
		identity.VerifiedBy = "" // The answer has the fields by and verified instead.
		list.Blocks = append(list.Blocks, namedBlock{a.describeBlock(b), identity})
	}
	for _, o := range a.Customers.BlockedParams() {
		list.Blocks = append(list.Blocks, namedBlock{Block: a.describeParamBlock(&o)})
	}
	return answer(list)
}

// target returns what a request to block or unblock names: the hash of a caller, or a subject with a param's value.
func (a *Admin) target(ref *adminapi.CallerRef) (caller uint64, subject limiter.Subject, err error) {
	if subject, err = a.blockedSubject(ref); err == nil && subject.Param == "" {
		caller, err = a.caller(ref)
	}
	return caller, subject, err
}

// caller returns the hash of a caller or a network.
func (a *Admin) caller(ref *adminapi.CallerRef) (uint64, error) {
	switch {
	case ref.Caller != nil && ref.Hash != "":
		return 0, badRequest("caller_hash", "give caller or caller_hash, not both")
	case namesNetwork(ref):
		return a.networkHash("caller", ref.Caller.IP)
	case ref.Caller != nil:
		return a.Customers.Caller(ref.Caller)
	case ref.Hash == "":
		return 0, badRequest("caller", "give a caller, or caller_hash")
	}
	return parseHash(ref.Hash)
}

// parseHash parses the field caller_hash of a request.
func parseHash(text string) (uint64, error) {
	caller, err := strconv.ParseUint(text, 16, 64)
	if err != nil || len(text) != 16 || caller == 0 {
		return 0, badRequest("caller_hash", "write 16 hex digits, as in the answer of /v1/top")
	}
	return caller, nil
}

// hashText returns the hash of a caller as answers show it.
func hashText(caller uint64) string { return fmt.Sprintf("%016x", caller) }
