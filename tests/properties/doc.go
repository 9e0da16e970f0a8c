// Package properties compares the limiter with the model in tests/kit/model.
//
// A property draws a policy and a schedule: requests of every action, lists, pauses, overrides, blocks and edits of
// the policy. After each step both must have the same decisions and notices, and from time to time the same usage. A
// failure prints the shortest schedule that rapid finds.
//
// One seed in four also runs with a folder, or each with -folder-every 1. Its files use the same names for routes, buckets and
// operations, and share buckets of default.yaml. Its schedule also breaks and removes files.
//
// Further properties run the same schedules. The verdict of weir why and the preview of an override are those of the next
// request, and an edit with a harmless preview refuses nobody.
//
// The seed is fixed, but each property must pass with any. To try others, as .ci/run --full does:
//
//	go test ./tests/properties -rapid.seed 0 -rapid.checks 10000
//
// A schedule ends early only where the manual allows several answers, see model.Weir.Unsure.
package properties
