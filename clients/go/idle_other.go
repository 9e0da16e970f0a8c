//go:build !unix

package weir

// canInspectIdle is false, so all calls go through net/http, which watches idle connections.
const canInspectIdle = false

func isSilent(uintptr) bool { return false }
