// Package httpfront is weir's HTTP API, for API servers and for operators.
//
// Other programs may not rely on this package: any release may change it.
//
// Package server reads a request, finds its endpoint and calls the handler. The handlers in this package pass the request to the
// limiter, and build the answer's headers and body. Package admin has the handlers for operators.
package httpfront
