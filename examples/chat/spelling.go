package main

import (
	"net/http"
	"strings"
)

// withPublishedSpelling sends X-RateLimit-* in place of Go's X-Ratelimit-*. Some bot libraries, such as fluxer.py, find only
// that spelling, and lose messages without it. It renames the headers as late as it can, because Header.Get then misses them.
func withPublishedSpelling(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(spellingWriter{w}, r)
		respell(w.Header()) // the handler may have written nothing
	})
}

func respell(header http.Header) {
	for name, values := range header {
		if rest, ok := strings.CutPrefix(name, "X-Ratelimit-"); ok {
			delete(header, name)
			header["X-RateLimit-"+rest] = values
		}
	}
}

// spellingWriter has each method that can send the headers.
type spellingWriter struct{ http.ResponseWriter }

func (w spellingWriter) WriteHeader(status int) {
	respell(w.Header())
	w.ResponseWriter.WriteHeader(status)
}

func (w spellingWriter) Write(p []byte) (int, error) {
	respell(w.Header())
	return w.ResponseWriter.Write(p)
}

func (w spellingWriter) FlushError() error {
	respell(w.Header())
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap lets [http.ResponseController] set deadlines and hijack the connection.
func (w spellingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
