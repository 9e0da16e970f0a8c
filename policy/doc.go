// Package policy holds the limits of an API: buckets, routes and operations. It turns a
// request into checks of buckets, and knows nothing about their state.
//
// Other programs may rely only on the names that tests/testdata/go-names.txt lists.
//
// Package [weir/policy/file] reads a policy from YAML.
//
// # Reading the code
//
// Begin with plan.go, which turns a [Request] into a [Plan].
//
// What a policy says:
//
//	policy.go, bucket.go         the policy, its routes and its buckets
//	window.go, pace.go, rule.go  windows, rates with a burst, and the rules made of them
//	dialect.go                   the conventions of the built-in policy
//	forward.go, locale.go        trusted proxies; the language of messages
//
// From a request to its checks:
//
//	request.go, action.go        the request's fields, and what its action does
//	match.go, paths.go           the routes for a path, in each way that a server may read it
//	any.go, suffix.go, alias.go  routes for any method, params with a suffix, and other names of routes
//	plan_route.go, plan_keys.go  the checks of the matching routes, and the key of each
//	identity.go, email.go        one spelling for each caller and address
//	keys.go                      the hashes of keys
//	shadow.go, warning.go        buckets that skip a request, or count it unexpectedly
//
// Features of buckets:
//
//	penalty.go, wait.go, slots.go  penalties, queues, and limits on concurrent requests
//	receipt.go, refund.go        what a take has spent, and how it is given back
//	periods.go, calendars.go     the running period of a quota, and the calendars that define it
//
// A single customer:
//
//	terms.go, claim.go                   its overrides, and what its requests bring along
//	customer.go                          its counters and their readable keys
//	customer_limit.go, customer_flag.go  its limit and its plan in a bucket
//
// Calls that name no route:
//
//	limit.go                                     checks that bring their own limit
//	operation.go, operation_plan.go, subject.go  operations, their checks and their requests
//	domain.go, descriptor.go, wildcard.go        Envoy's rules, its descriptors, and patterns of values
//
// Edits of a policy:
//
//	former.go, former_plans.go  former windows, whose used units still count
//	counter.go, refill.go       what a count depends on, and the edits that make it begin anew
//	restore.go                  the calendars and windows of a backup
package policy
