package httpfront

// A proxy asks the same nodes for all its sites. nginx and Caddy try another node only after a 503, and then avoid the first one
// for every site. So one site whose namespace all nodes lack would lift the limits of the others. A node that lacks a namespace
// therefore does not send the proxy away. It relays the call to a member that has the file.

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"net/http"

	"weir/httpfront/internal/server"
	"weir/internal/query"
	"weir/rpc"
)

// forwardAuthQuery asks a member to answer a proxy's call. The answer is nil if the member does not serve the namespace either.
var forwardAuthQuery = query.New("forward-auth",
	query.Codec[server.Copy]{Encode: server.Copy.Encode, Decode: server.DecodeCopy},
	query.JSON[*server.Answer](jsontext.AllowInvalidUTF8(true)))

// relay answers a proxy's call for a namespace that is unavailable on this node. It asks one member at a time, and waits for
// it to the end, because a member that has the file counts the request. If none has it, the answer is the problem.
func (f *Front) relay(r *server.Request, p *server.Problem, refusalStatus string) server.Answer {
	members := f.config.Cluster
	ctx, cancel := context.WithTimeout(r.Context, members.QueryTimeout())
	defer cancel()
	mustAskItself := false // mustAskItself is true if the proxy could find the file at a member that takes no relayed calls.
	for _, name := range f.relayTargets() {
		answer, err := forwardAuthQuery.Ask(ctx, members.PatientSenderTo(name), r.Copy())
		if answer != nil && err == nil {
			return *answer
		}
		if errors.Is(err, rpc.CodeTimeout) { // The member may still count the request.
			break
		}
		if errors.Is(err, rpc.CodeInvalid) { // Release 0.23 lacks the query.
			mustAskItself = true
		}
	}
	if refusalStatus != "" && !mustAskItself { // Only nginx and Caddy set refusalStatus.
		p.Status = http.StatusBadGateway
	}
	return askAnotherNode(r, p)
}

// relayTargets returns the members that may have a file which this node lacks. The silent and slow ones come last.
func (f *Front) relayTargets() []string {
	var quick, slow []string
	for _, m := range f.limiter.Engine().LivingDissenters() {
		if f.config.Cluster.Circuit(m.Name) {
			slow = append(slow, m.Name)
		} else {
			quick = append(quick, m.Name)
		}
	}
	return append(quick, slow...)
}

// answerRelayed answers forwardAuthQuery. It never relays the call again.
func (f *Front) answerRelayed(ctx context.Context, call server.Copy) (*server.Answer, error) {
	r := call.Request(ctx)
	ns, err := f.limiter.Policy().In(r.Namespace)
	if err != nil || !f.config.ForwardAuth || !f.ready.Load() {
		return nil, nil
	}
	decide := func(r *server.Request) server.Answer { return f.decideForwarded(r, ns, refusalStatusOf(r)) }
	return new(server.Guard(f.config.Log, "/v1/forward-auth", decide, r)), nil
}
