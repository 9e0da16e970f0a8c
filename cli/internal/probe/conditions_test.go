package probe

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestConditionalHeadersHideNoFreeHEAD(t *testing.T) {
	for _, header := range []string{`If-None-Match: "v1"`, "If-Modified-Since: Thu, 01 Jan 2026 00:00:00 GMT"} {
		counted := 0
		app := func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodHead {
				counted++
				if counted > 5 {
					w.Header().Set("Retry-After", "3600")
					w.WriteHeader(http.StatusTooManyRequests)
					return
				}
			}
			w.Header().Set("ETag", `"v1"`)
			http.ServeContent(w, r, "", time.Unix(1, 0), strings.NewReader("the report"))
		}
		report := mustRun(t, Options{Expect: 5, Headers: []string{header}}, inMemory(app))
		same(t, summary(report), "fault; note: request; fault: HEAD for GET")
		name, _, _ := strings.Cut(header, ":")
		contains(t, report, "the probe has dropped "+name+",")
	}
}

func TestWriteKeepsItsPreconditions(t *testing.T) {
	put := Options{Method: "PUT", Yes: true, Max: 2, Headers: []string{"If-None-Match: *"}}
	mustRun(t, put, inMemory(func(_ http.ResponseWriter, r *http.Request) {
		same(t, r.Header.Get("If-None-Match"), "*")
	}))
}
