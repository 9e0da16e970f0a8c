// Package adminapi has the request and answer types of the admin API, which the admin port and the commands share.
// httpfront/openapi.yaml describes them for other programs, and package overview has the answer of GET /v1/cluster.
//
// Other programs may not rely on this package: any release may change it.
//
// An answer's method IsComplete reports whether the answer has the fields that a node always sends. If it does not, the answer
// came from some other program.
package adminapi
