// Package arrays lets the HTTP front call two methods of package limiter that are no part of its API. The limiter sets
// the variables when it is initialised. Their types name its own, so this package cannot spell them.
package arrays

var (
	Check   any // the method expression of Limiter.checkAll
	Operate any // that of Limiter.operateAll
)
