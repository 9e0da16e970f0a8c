// Package model is weir as its manual describes it: one slow node without failures, whose clock a test moves.
// The properties in tests/properties compare the limiter with it.
//
// It keeps lists of takes and exact fractions, and imports nothing from the product. If the two disagree, the
// manual says which one is wrong. If the manual is silent, it lacks a sentence. Its rare cases are in OpenAPI, and in
// comments of the packages policy and limiter.
//
//	file           what it has                        manual
//	policy.go      a policy, and what weir refuses    policy.md
//	folder.go      a folder of files, and its reloads namespaces.md, "Mistakes and failures"
//	namespace.go   names and plans in a folder        namespaces.md, "What belongs to a namespace"
//	outside.go     takes of operations and checks     handlers.md; api.md, "POST /v1/check"
//	weir.go        counts, and edits                  policy-changes.md
//	key.go         keys and placeholders              policy.md, "Keys"; built-in.md, "Placeholders"
//	operator.go    blocks of callers, and weir why    admin-api.md; troubleshooting.md
//	decide.go      the buckets and costs of a request api.md; routes.md; policy.md, "Waiting for a turn"
//	limit.go       which limit applies                policy.md, "Plans, costs and bans"
//	actions.go     each action over all buckets       api.md, "Actions"
//	check.go       each action in one bucket          the same
//	mode.go        refused requests; billed quotas    routes.md, "mode"; full-node.md, "Billed quotas"
//	window.go      rate limits                        concepts.md, "Rate limits"
//	ledger.go      all other kinds                    concepts.md, "Kinds of limit"
//	lease.go       slots that lapse                   policy.md, "Concurrency"
//	penalty.go     block_for                          policy.md, "Penalties"
//	calendar.go    the ends of periods                policy.md, "Periods"
//	period.go      a customer's running period        policy.md, "Billing days"
//	override.go    overrides                          overrides.md
//	period_end.go  overrides until the period ends    the same
//	usage.go       the usage list                     usage.md
//	notices.go     notices                            usage.md, "Notices"
package model
