// Package weir asks a weir cluster whether requests to an API may go ahead.
//
// [Client.Limit] is a middleware for a whole API. It calls [Client.Decide] for each
// request and answers refused ones with [Decision.Refuse]. Call [Client.Allowance] for
// limits inside a handler, such as log-ins per e-mail address, and [Client.Check] for
// limits that are not in the policy. Call [Client.Reserve] if the cost of a request is
// known only afterwards.
//
// A [Permit] owns a request from its decision to its end. A handler gets it from [PermitFrom], and
// other work from [Client.Acquire]. The package weirgrpc has interceptors for gRPC.
//
// Concurrent requests share calls. An idle client sends a request to a node at once.
// While two or three calls are under way, new requests wait and travel together in the next one.
// Each caller still gets its own answer or error.
//
// Any node answers any request. A call tries the nodes one after another until one
// answers or [Config.Timeout] is over. Then [Config.WhenAway] determines what happens to
// its requests.
//
// A [*Problem] means that weir rejected the request itself, for example because the policy
// lacks the route. Methods return it whatever WhenAway says: otherwise a typing error in
// the API would switch its limits off.
//
// The package imports only the standard library, so you can copy its folder.
package weir
