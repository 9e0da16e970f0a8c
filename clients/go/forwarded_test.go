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
		"; if a proxy is in front, let it append to X-Forwarded-For, and set Options.TrustedHops, or else the IP in Options.Caller"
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

func TestTrustedHopsChooseTheVisitorsAddress(t *testing.T) {
	const connection = "192.0.2.1" // of httptest
	for _, c := range []struct {
		hops             int
		lines, own, want string
	}{
		{0, "203.0.113.7", "", connection},
		{-1, "203.0.113.7", "", connection},
		{1, "203.0.113.7", "", "203.0.113.7"},
		{1, "198.51.100.1, 203.0.113.7", "", "203.0.113.7"},
		{1, "198.51.100.1|203.0.113.7:4711", "", "203.0.113.7"},
		{2, `"forged,198.51.100.1,[2001:db8::7]:443|10.0.0.1`, "", "2001:db8::7"},
		{2, "203.0.113.7", "", connection},
		{1, "198.51.100.1, unknown", "", connection},
		{1, "198.51.100.1,", "", connection},
		{1, "", "", connection},
		{1, "203.0.113.7", "198.51.100.9", "198.51.100.9"},
	} {
		simulate(t, func(t *testing.T, w *world) {
			var got string
			w.serve("a", answerEach(func(text string) string {
				got = decode[Request](t, []byte(text)).Caller.IP
				return allowedJSON
			}))
			r := httptest.NewRequest("GET", "/", nil)
			r.Header["X-Forwarded-For"] = strings.Split(c.lines, "|")
			options := Options{TrustedHops: c.hops, Caller: func(*http.Request) Caller { return Caller{IP: c.own} }}
			serve(w.client(Config{}, "a").Limit(http.NotFoundHandler(), options), r)
			same(t, c.lines, got, c.want)
		})
	}
}
