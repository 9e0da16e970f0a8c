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
//	namespace.go, join.go        the routes and settings of each file, and how the files become one policy
//	window.go, pace.go, rule.go  windows, rates with a burst, and the rules made of them
//	dialect.go                   the conventions of the built-in policy
//	forward.go, locale.go        trusted proxies; the language of messages
//	long_span.go                 the limits that remember a request for a day or more
//
// From a request to its checks:
//
//	request.go, action.go        the request's fields, and what its action does
//	match.go, paths.go           the routes for a path, in each way that a server may read it
//	any.go, suffix.go            routes for any method, and params with a suffix
//	script.go, scripts.go        the endings of scripts, and their routes in a path such as /login.php/x
//	route_set.go                 whether a path may match some routes, without the rest of the policy
//	plan_route.go, plan_keys.go  the checks of the matching routes, and the key of each
//	mode.go                      the order of the buckets, and those in which a refused request spends nothing
//	identity.go, email.go        one spelling for each caller and address
//	keys.go                      the hashes of keys
//	shadow.go, warning.go        buckets that skip a request, or count it unexpectedly
//	preflight.go                 the buckets that a CORS preflight skips
//	lack.go                      why a request is invalid if it lacks a value for a key
//	path_key.go                  the buckets whose count a stranger can choose by the path
//	reset.go                     the buckets that a reset must not erase
//
// Features of buckets:
//
//	penalty.go, wait.go, slots.go  penalties, queues, and limits on concurrent requests
//	queue.go                       the place of a request that waits for a slot
//	holds.go                       the tickets of slots, and the holds that carry them to a release
//	receipt.go, refund.go          what a take has spent, and how it is given back
//	periods.go, calendars.go       the running period of a quota, and the calendars that define it
//	billed.go                      the counts by which a customer may be billed, which are never approximate
//
// A single customer:
//
//	terms.go, claim.go                   its overrides, and what its requests state
//	namespace_plans.go                   which of its plans apply in which namespace
//	customer.go                          its counters and their readable keys
//	customer_names.go                    long values in the names of its counters, and whether requests can reach a name
//	customer_limit.go, customer_flag.go  its limit and its plan in a bucket
//	correction.go                        how an operator's refund or reset finds one of its counters
//
// Calls that name no route:
//
//	limit.go                                     checks that state their own limit
//	operation.go, operation_plan.go, subject.go  operations, their checks and their requests
//	tries.go                                     the tries that a lockout counts before it learns of a failure
//	domain.go, descriptor.go, wildcard.go        Envoy's rules, its descriptors, and patterns of values
//	fixedwindow.go                               descriptors that count in fixed windows
//
// Edits of a policy:
//
//	former.go, former_plans.go  former windows, whose used units still count
//	signature.go, refill.go     what a count depends on, and the edits that make it start again
//	replacement.go              quotas whose old counts an edit leaves behind
//	move.go                     limits that move between default.yaml and another file
//	dormant.go                  what a node remembers of a file that is invalid at its start
//	restore.go                  the calendars and windows of a backup
package policy
