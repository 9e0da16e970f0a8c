// Package integration has the examples of the Go client, and those of its tests that need a node or a policy.
//
// They cannot be beside the client: go mod tidy in an application also downloads what the tests of each imported package import.
package integration
