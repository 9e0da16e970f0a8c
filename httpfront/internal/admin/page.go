package admin

import (
	"embed"
	"net/http"

	"weir/httpfront/internal/server"
)

// pageFiles has the files of the status page. They are public: the page fetches its data with the token of the person who uses
// it.
//
//go:embed page
var pageFiles embed.FS

// page returns the handler for a file of the status page. The headers forbid the page to
// contact other servers, and other pages to show it in a frame. Browsers always check for a
// new version, because the page belongs to the version of the node.
func page(name, contentType string) func(*server.Request) server.Answer {
	file, _ := pageFiles.ReadFile("page/" + name) // The file is embedded, so reading it cannot fail.
	a := server.Answer{
		Status:      http.StatusOK,
		ContentType: contentType + "; charset=utf-8",
		Headers: []server.Header{
			{Name: "Content-Security-Policy", Value: "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
				"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
			{Name: "X-Content-Type-Options", Value: "nosniff"},
			{Name: "Referrer-Policy", Value: "no-referrer"},
			{Name: "Cache-Control", Value: "no-cache"},
		},
		Body: file,
	}
	return func(*server.Request) server.Answer { return a }
}
