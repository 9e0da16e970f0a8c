package admin

import (
	"fmt"

	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/policy/fastjson"
	"weir/ring"
)

// forget serves POST /v1/forget: all nodes remove a failed member that is gone for good.
func (a *Admin) forget(r *server.Request) server.Answer {
	var req adminapi.ForgetRequest
	if err := fastjson.Decode(r.Body, &req); err != nil {
		return server.BadRequest(err).Answer()
	}
	if req.Member == "" {
		return badRequest("member", "missing; give the name of a failed member").Answer()
	}
	if m, ok := a.Cluster.View().Member(req.Member); ok && m.State != ring.Failed {
		return badRequest("member", fmt.Sprintf("%q is %s, not failed; stop the node, and it leaves by itself", m.Name, m.State)).Answer()
	}
	found, unreached := a.Cluster.Forget(r.Context, req.Member)
	if !found {
		return badRequest("member", fmt.Sprintf("there is no failed member %q", req.Member)).Answer()
	}
	a.Log.Info("a failed node is forgotten", "node", req.Member, logAuthor(r), "unreached", unreached)
	return answer(adminapi.Forgotten{Member: req.Member, Unreached: unreached})
}
