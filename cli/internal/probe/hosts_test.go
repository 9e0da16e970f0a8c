package probe

import (
	"cmp"
	"net/http"
	"strings"
	"testing"

	"weir/internal/forwarded"
)

func normalHost(r *http.Request) string {
	host, _ := forwarded.Host(r.Host)
	return host
}

func TestFindsSpellingsOfTheHostWithTheirOwnCounts(t *testing.T) {
	const all = "fault; fault: a new port in Host; fault: another letter case in Host; fault: a final dot in Host"
	asSent := func(r *http.Request) string { return r.Host }
	for _, c := range []struct {
		url, header string
		key         func(*http.Request) string
		want        string
	}{
		{"http://localhost/login", "", normalHost, "ok"},
		{"http://localhost/login", "", asSent, all},
		{"http://127.0.0.1:3000/login", "Host: SHOP.EXAMPLE.:3000", asSent, strings.Replace(all, "a final", "no final", 1)},
		{"http://[::1]:3000/login", "", asSent, "fault; fault: a new port in Host"},
		{"http://[::1]:3000/login", "", normalHost, "ok"},
		{"http://localhost/login", "", func(r *http.Request) string {
			return cmp.Or(r.Header.Get("X-Forwarded-Host"), normalHost(r))
		}, "fault; fault: a new X-Forwarded-Host"},
	} {
		o := Options{URL: c.url, Expect: 5, Window: quarterHour}
		if c.header != "" {
			o.Headers = []string{c.header}
		}
		site := fixedWindow{limit: 5, window: quarterHour, key: c.key}
		same(t, c.url+": "+summary(site.probe(t, o)), c.url+": "+c.want)
	}
}

func TestAnotherSiteUnderAnotherSpellingOfTheHostIsNoFault(t *testing.T) {
	for status, want := range map[int]string{
		http.StatusMisdirectedRequest: "ok",
		http.StatusUnauthorized:       "ok; note: a final dot in Host",
	} {
		site := fixedWindow{limit: 5, window: quarterHour, key: normalHost, before: func(next http.Handler) http.HandlerFunc {
			return func(w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.Host, ".") {
					w.WriteHeader(status)
					w.Write([]byte("the default site"))
					return
				}
				next.ServeHTTP(w, r)
			}
		}}
		same(t, summary(site.probe(t, Options{URL: "http://localhost/login", Expect: 5, Window: quarterHour})), want)
	}
}
