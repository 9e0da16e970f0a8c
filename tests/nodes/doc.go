// Package nodes checks whole nodes as an operator meets them: membership, restarts, reloads, credentials, capacity and faults.
package nodes
