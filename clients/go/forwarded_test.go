package weir

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func TestLimitWarnsOnceOfAProxy(t *testing.T) {
	var file struct {
		Cases []struct {
			Name, IP, Account string
			Headers           [][2]string
			Warns             bool
		}
	}
	text, err := os.ReadFile("../forwarded.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	const remedy = "; this matters only if a limit counts by address" +
		"; if a proxy is in front, let it append to X-Forwarded-For, and set the IP in Options.Caller"
	for _, c := range file.Cases {
		t.Run(c.Name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				w.serve("a", respond(200, "application/json", allowedJSON))
				client := w.client(Config{}, "a")
				options := Options{Caller: func(*http.Request) Caller { return Caller{IP: c.IP, Account: c.Account} }}
				r := httptest.NewRequest("GET", "/", nil)
				for _, header := range c.Headers {
					r.Header.Add(header[0], header[1])
				}
				want := 0
				if c.Warns {
					want = 1
				}
				for range 2 {
					serve(client.Limit(http.NotFoundHandler(), options), r)
					same(t, "warnings", strings.Count(w.log.String(), remedy), want)
				}
			})
		})
	}
}
