// Package api checks the answers that callers get from whole nodes, which run in the process of the test under a stopped clock.
package api
