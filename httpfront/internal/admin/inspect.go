package admin

import (
	"encoding/json/jsontext"
	"encoding/json/v2"

	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/leaky"
	"weir/limiter"
	"weir/policy"
	"weir/policy/fastjson"
)

// inspection is the answer of POST /v1/inspect.
type inspection struct {
	Decision jsontext.Value `json:"decision"`
	Keys     []place        `json:"keys"`
	Caller   string         `json:"caller_hash,omitempty"`
	NoReset  string         `json:"no_reset,omitempty"` // NoReset says why the node would refuse this request as a reset.
}

// place describes which nodes have a bucket's count.
type place struct {
	Bucket    string `json:"bucket"`
	Partition uint32 `json:"partition"`
	Owner     string `json:"owner"`  // Owner is the owner in this node's view. Another node may hold the partition while it moves.
	Replica   string `json:"backup"` // Replica is empty if there is none.
	adminapi.Traits
}

// inspect serves POST /v1/inspect. It returns what weir would answer now to a request, an operation or a list of checks, and
// which nodes have each count. It spends nothing.
func (a *Admin) inspect(r *server.Request) server.Answer {
	members := make(map[string]jsontext.Value)
	if err := fastjson.Decode(r.Body, &members); err != nil {
		return server.BadRequest(err).Answer()
	}
	i := inspection{Keys: []place{}}
	view := a.Cluster.View()
	add := func(bucket string, check *leaky.Check) {
		p := place{Bucket: bucket, Partition: check.Partition}
		if b, ok := a.Limiter.Policy().Bucket(bucket); ok && members["checks"] == nil && members["operation"] == nil {
			p.Traits = traitsOf(b)
		}
		if at, ok := view.Owner(check.Partition); ok {
			p.Owner = view.Members()[at].Name
		}
		if at, ok := view.Replica(check.Partition); ok {
			p.Replica = view.Members()[at].Name
		}
		i.Keys = append(i.Keys, p)
	}
	var err error
	if members["operation"] != nil {
		i.Decision, err = a.inspectOperation(r, members, add)
	} else if members["checks"] != nil {
		i.Decision, err = a.inspectChecks(r, add)
	} else {
		i.Decision, i.Caller, err = a.inspectRequest(r, add)
		i.NoReset = a.whyNoReset(r)
	}
	if err != nil {
		return server.BadRequest(err).Answer()
	}
	return withoutNewline(answer(i))
}

// addBucket adds a bucket to an inspection.
type addBucket func(bucket string, check *leaky.Check)

func (a *Admin) inspectRequest(r *server.Request, add addBucket) (decision []byte, caller string, err error) {
	var request policy.Request
	if err := fastjson.Decode(r.Body, &request); err != nil {
		return nil, "", err
	}
	request.Action, request.Hold, request.ReservedAt = "peek", "", ""
	request.Namespace = r.Namespace
	// The operator's flags may differ from the customer's plan. Known keeps this peek from moving the used part of the limit to
	// the window of another plan.
	request.Known = true
	var b limiter.Batch
	item := b.Add(&request)
	a.Limiter.DecideBatch(r.Context, &b)
	if item.Err != nil {
		return nil, "", item.Err
	}
	item.EachCheck(add)
	if item.Caller() != 0 {
		caller = hashText(item.Caller())
	}
	return item.Decision.AppendJSON(nil), caller, nil
}

// whyNoReset returns why the node would refuse the inspected request as a reset, or "". It only plans the reset, and changes
// nothing.
func (a *Admin) whyNoReset(r *server.Request) string {
	var request policy.Request
	if err := fastjson.Decode(r.Body, &request); err != nil {
		return err.Error()
	}
	request.Namespace = r.Namespace
	request.Action = "reset"
	request.Cost, request.Costs = nil, nil
	request.Hold, request.ReservedAt = "", ""
	if err := a.Engine.InForce().Plan(new(policy.Plan), a.Engine.Keys, &request, a.Engine.Arrival("", "")); err != nil {
		return err.Error()
	}
	return ""
}

func (a *Admin) inspectOperation(r *server.Request, members map[string]jsontext.Value, add addBucket) ([]byte, error) {
	var name string
	if err := json.Unmarshal(members["operation"], &name); err != nil {
		return nil, badRequest("operation", "a string is wanted")
	}
	delete(members, "operation")
	delete(members, "action")
	body, err := json.Marshal(members)
	if err != nil {
		return nil, err
	}
	request, err := fastjson.ReadOperation(body)
	if err != nil {
		return nil, err
	}
	request.Namespace = r.Namespace
	d, err := a.Limiter.PeekOperation(r.Context, name, &request, add)
	if err != nil {
		return nil, err
	}
	return d.AppendJSON(nil), nil
}

func (a *Admin) inspectChecks(r *server.Request, add addBucket) ([]byte, error) {
	body, err := fastjson.ReadChecks(r.Body, nil)
	if err != nil {
		return nil, err
	}
	checks := limiter.Checks{Action: leaky.Peek, Limits: body.Limits, Each: body.Each, Namespace: r.Namespace}
	if err := a.Limiter.Check(r.Context, &checks); err != nil {
		return nil, err
	}
	checks.EachCheck(add)
	return checks.AppendJSON(nil), nil
}
