package httpfront

import (
	_ "embed" // of the document
	"net/http"
	"slices"
	"sync"

	"weir/httpfront/internal/server"
	"weir/internal/response"
	"weir/internal/yamljson"
	"weir/policy"
)

// openAPI describes the API of both listeners. The file is YAML, so that people can edit it. Tools get it as JSON.
//
//go:embed openapi.yaml
var openAPI []byte

//go:embed openapi-custom.yaml
var openAPIPatch []byte

// exactAPI and customAPI return the two documents of GET /openapi.json: for the default responses, and for a policy that changes
// their types. They are converted on demand, because most nodes never need them.
var (
	exactAPI  = sync.OnceValues(func() ([]byte, error) { return yamljson.Convert(openAPI) })
	customAPI = sync.OnceValues(func() ([]byte, error) { return yamljson.Merge(openAPI, openAPIPatch) })
)

func (f *Front) describeAPI(*server.Request) server.Answer {
	describe := exactAPI
	if changesTypes(f.limiter.Policy()) {
		describe = customAPI
	}
	if document, err := describe(); err == nil {
		return server.Answer{Status: http.StatusOK, ContentType: server.TypeJSON, Headers: []server.Header{{Name: "Cache-Control", Value: "no-cache"}}, Body: document}
	}
	return (&server.Problem{Status: http.StatusInternalServerError, Detail: "the description of the API cannot be read"}).Answer()
}

// changesTypes reports whether the policy has credentials, responses or effects that openapi.yaml rules out.
func changesTypes(p *policy.Policy) bool {
	for ns := range p.Namespaces() {
		if changesResponses(ns.Response) {
			return true
		}
	}
	changesRefusals := func(b *policy.Bucket) bool { return b.Status != 0 || b.Response != nil || b.Notify != nil }
	return len(p.AllCredentials()) > 0 || slices.ContainsFunc(p.Buckets, changesRefusals)
}

func changesResponses(r *response.Format) bool {
	if r == nil {
		return false
	}
	return r.Headers != nil || r.Status != 0 || r.RefusalHeaders != nil || r.Body != nil
}
