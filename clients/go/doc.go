// Package weir asks a weir cluster whether requests to an API may go ahead.
//
// [Client.Limit] is a middleware for a whole API. It calls [Client.Decide] for each
// request and answers refused ones with [Decision.Refuse]. Call [Client.Allowance] for
// limits inside a handler, such as log-ins per e-mail address, and [Client.Check] for
// limits that are not in the policy. Call [Client.Reserve] if the cost of a request is
// known only afterwards.
//
// A [Permit] owns a request from its decision to its end. A handler gets it from [PermitFrom], and
// other work from [Client.Acquire]. The package weirgrpc has interceptors for gRPC, and the
// folder integration has examples.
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
// # The module
//
// The package imports only the standard library. So to keep your own versions of the modules that
// you share with weir, copy its folder into your project, without its tests and subfolders, and
// import the copy.
//
// The module has no public address. To build without a clone beside your project, run go mod
// vendor. Or push weir to your git server, list the server in GOPRIVATE, and use
// -replace=weir=git.example.com/tools/weir.git@main.
//
// # Files
//
//	the middleware            limit, route, prepare, address, stacked, passon, statuswriter, slotwriter, forwarded
//	public methods and types  client, request, decision, check, action, reserve, wait, requeue, verify, credentials
//	batches                   queue, batch, distance
//	the choice of a node      nodes, hints, primary, standby, slow
//	a call, and its failures  call, repeat, report, timeout, patience, health, background, failure, foreign, remedy
//	outages                   away, fallback, outage
//	connections and JSON      namespace, dial, dns, direct, response, age, idle_*, json, reader
//	the permit                permit, slots, refund, visitor, waiter, exchange, upload, readahead
//
// The remaining sections also hold for the clients for JavaScript and Python.
//
// # Choosing a node
//
// The client learns from the answers which node has a caller's counts, and asks that node directly
// when it can. If a node refuses the connection, answers with a 5xx or takes too long, the client
// tries the next one, and avoids the failed node for a second. It replaces its connections about
// once a minute, to find new nodes behind a DNS name.
//
// # Batches and retries
//
//   - Sharing a call saves most of the CPU time. A request usually waits less than 5 ms for one.
//   - If the nodes are 1 ms or more away, waiting for the calls under way would take too long. Up
//     to 64 requests then get calls of their own.
//   - If the client has only one address, a load balancer may be behind it. So the client tries a
//     failed call there once more, on a connection that has just answered, or else on a new one.
//   - A load balancer without healthy nodes may answer 404. If weir has answered the same path at
//     that address before, the client treats the 404 as a failure of the node.
//   - Beside a primary, a wrong address of another node would show only in a failure. So the client
//     checks once a minute that it can reach the others, and logs one warning for each that it
//     cannot.
//   - The client ignores HTTP_PROXY.
//
// # Hung nodes
//
// The client sends a hung node a test call about once a second.
//
// A test call goes to /v1/check and counts nothing. It may last as long as the client's timeout, so
// a timeout above one second slows the recovery. While another node is healthy, only a test call
// can bring a hung node back into use, even a primary.
//
// After three timeouts in a row, the client stops waiting for hung nodes. Calls that time out
// together are one timeout, so a short stall does not turn the limits off. Time in which the
// client's own process was stopped or busy does not count. These calls still try the nodes, and
// wait:
//
//   - Charges, refunds and resets, and calls that renew or release a slot, because they would be
//     lost otherwise.
//   - A request for each address every 30 seconds, in case only the test calls time out.
//   - A request for each address every second, if test calls fail within half the timeout, because
//     they then say nothing about a hang. So let your proxy forward /v1/check, and let your own
//     transport work outside a request. If the tests get a 5xx or no answer at all, each further
//     address adds three timeouts to that second.
//   - The first request after 1.5 seconds without any, because an idle client sends no test calls.
//     Every request therefore waits in a worker that serves one at a time, and takes longer than
//     that for each.
//   - A request about every three seconds, if nothing can run in the background, as in a serverless
//     function that is frozen between requests. The client may then need that long for each address
//     to notice a node's return.
//
// # Slow nodes
//
// After three late answers in a row, the client prefers the other nodes for five seconds. If the
// node is then still late, the client avoids it again, and logs one warning. If most nodes answer
// late, the client avoids none of them.
//
// An answer is late if it takes 50 ms more than four of the client's quickest round trips to any
// node, so distance alone makes no node slow. Calls that were under way together count as one, and
// a late batch does not count. Only requests show whether the other nodes answer sooner than a slow
// primary. If they do not, finding out costs one or two requests a hop every five seconds.
//
// # DNS
//
// If a lookup fails or takes over 50 ms, the client logs one line, and connects to the addresses
// that the name last had, for up to a day. If it cannot connect to them, it waits for the lookup.
// With a transport of your own, each new connection needs DNS.
//
// The answer "no such name" can come from a failing resolver, but the name may also be gone, and
// its address given to another server. So after that answer, the client drops an address once
// another server answers there, or weir has not answered there for two minutes.
//
// # The log
//
// A wrong address or certificate gets an error that says how to fix it. Outages of less than a
// second are summed up, in at most one line every ten seconds. A refund that names a bucket with
// nothing to refund is logged once for that bucket. It need not be a mistake: the bucket may be
// optional, or exempt this caller.
//
// # IDs
//
// All middleware turns an account or a param into the same string, so services in different
// languages share a count. A number, a UUID or an ObjectId counts as its text; in Go, pass
// id.String() or id.Hex(). Bytes that are not UTF-8, or more than 256, count as their SHA-256 in
// hex. Where weir finds the route by the path, languages count such values apart. Except in a JWT,
// Go then hashes only the text between ";", ".", ":" and "\", so that /two;%ff still counts as
// /two.
//
// # Preflights
//
// A preflight that reaches the middleware might go on to a handler, so it counts by address. It skips the quotas with report, and
// the buckets whose key it lacks. With Authorization or Cookie it is billed, but passes uncounted if it lacks a key. A preflight
// needs no route in the policy. An OPTIONS request with a body, with an account or without Origin is no preflight.
//
// # Several limits on one request
//
// If a request passes two limits that count the same caller in the same bucket, both count, because
// the second may be a handler's sub-request. The client logs one warning that names the bucket.
// Limits with other callers, params or buckets both count without a warning. In Go and JavaScript
// that includes two routes that share only the global bucket, so give one of them {global: 0}.
//
// The middleware warns of a method that changes after the limit only if the override changes the
// request itself, and not a copy.
package weir
