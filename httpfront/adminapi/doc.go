// Package adminapi has the requests and answers of the admin API, as the admin port and the commands both use them.
// httpfront/openapi.yaml describes them for other programs, and package overview has the answer of GET /v1/cluster.
//
// Other programs may not rely on this package: any release may change it.
//
// The method IsComplete of an answer reports whether it has the fields that a node always sends. If not, another program
// has answered.
package adminapi
