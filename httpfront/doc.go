// Package httpfront is weir's HTTP API, for API servers and for operators.
//
// Other programs may not rely on this package: any release may change it.
//
// Package server reads a request, finds its endpoint and calls the handler. The handler
// has the request decided, and writes the answer, with headers and body.
package httpfront
