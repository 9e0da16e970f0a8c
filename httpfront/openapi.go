package httpfront

import (
	_ "embed" // of the document
	"net/http"
	"sync"

	"weir/httpfront/server"
	"weir/internal/yamljson"
)

// openAPI describes the API of both listeners. The file is YAML for people; tools get JSON.
//
//go:embed openapi.yaml
var openAPI []byte

// apiDescription returns the answer of GET /openapi.json, which most nodes never need.
var apiDescription = sync.OnceValue(func() server.Answer {
	if document, err := yamljson.Convert(openAPI); err == nil {
		return server.Answer{Status: http.StatusOK, ContentType: server.TypeJSON, Headers: []server.Header{{Name: "Cache-Control", Value: "no-cache"}}, Body: document}
	}
	return (&server.Problem{Status: http.StatusInternalServerError, Detail: "the description of the API cannot be read"}).Answer()
})

func describeAPI(*server.Request) server.Answer { return apiDescription() }
