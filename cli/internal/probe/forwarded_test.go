package probe

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

const visitor = "203.0.113.7"

// behindProxy returns the entries of X-Forwarded-For after a proxy has appended the visitor's.
func behindProxy(r *http.Request) []string {
	return append(strings.Fields(strings.ReplaceAll(r.Header.Get("X-Forwarded-For"), ",", " ")), visitor)
}

// firstPublic believes the first entry of a header, unless that is no address of the internet.
func firstPublic(header string) func(*http.Request) string {
	return func(r *http.Request) string {
		first, _, _ := strings.Cut(r.Header.Get(header), ",")
		ip, err := netip.ParseAddr(first)
		if err != nil || netip.MustParsePrefix("198.18.0.0/15").Contains(ip) {
			return visitor
		}
		return first
	}
}

func trustingHops(hops int) func(*http.Request) string {
	return func(r *http.Request) string {
		if entries := behindProxy(r); len(entries) >= hops {
			return entries[len(entries)-hops]
		}
		return "127.0.0.1"
	}
}

// exactly believes the first entry only in a list of that length.
func exactly(length int) func(*http.Request) string {
	return func(r *http.Request) string {
		if entries := behindProxy(r); len(entries) == length {
			return entries[0]
		}
		return visitor
	}
}

func TestFindsHeadersThatCountOnlyWhenPublicOrLong(t *testing.T) {
	const several = "fault; fault: a new X-Forwarded-For with several entries"
	for _, c := range []struct {
		key  func(*http.Request) string
		want string
	}{
		{trustingHops(1), "ok"},
		{trustingHops(2), "fault; fault: a new X-Forwarded-For"},
		{trustingHops(3), several},
		{trustingHops(9), several},
		{firstPublic("X-Forwarded-For"), "fault; fault: a new X-Forwarded-For with a public address"},
		{exactly(3), "fault; fault: a new X-Forwarded-For with 2 entries"},
		{exactly(4), "fault; fault: a new X-Forwarded-For with 3 entries"},
		{exactly(8), "fault; fault: a new X-Forwarded-For with 7 entries"},
		{firstPublic("X-Real-IP"), "fault; fault: a new X-Real-IP with a public address"},
		{firstPublic("Client-IP"), "fault; fault: a new Client-IP with a public address"},
		{firstPublic("Forwarded-For"), "fault; fault: a new Forwarded-For with a public address"},
	} {
		site := fixedWindow{limit: 5, window: quarterHour, key: c.key}
		same(t, summary(site.probe(t, Options{Expect: 5, Window: quarterHour})), c.want)
	}
}

// weir's clients warn of a proxy if one of three headers has other addresses.
func TestForgesOnlyAddressesWithoutVisitors(t *testing.T) {
	isOfBenchmarks := func(entry string) bool {
		return strings.HasPrefix(entry, "198.18.") || strings.HasPrefix(entry, "198.19.")
	}
	site := fixedWindow{limit: 5, window: quarterHour, key: func(r *http.Request) string {
		for _, name := range []string{"X-Forwarded-For", "X-Real-IP", "Forwarded"} {
			entries := strings.Fields(strings.ReplaceAll(r.Header.Get(name), "for=", ""))
			for _, entry := range slices.DeleteFunc(entries, isOfBenchmarks) {
				same(t, strings.HasPrefix(entry, "192.88.99."), true)
			}
		}
		return ""
	}}
	same(t, summary(site.probe(t, Options{Expect: 5, Window: quarterHour})), "ok")
}

func TestNotesAnAnnouncedWindowThatDiffers(t *testing.T) {
	const note = "ok; note: limit"
	for line, want := range map[string]string{
		`RateLimit-Policy: "login";q=5;w=240`:                      note,
		`RateLimit-Policy: "login"; q=5; w=240, "all";q=100;w=900`: note,
		`RateLimit-Policy: 5;w=3600`:                               note,
		`X-RateLimit-Limit: 5, 5;w=240`:                            note,
		`RateLimit-Policy: "all";q=50;w=1, "login";q=5;w=900`:      "ok",
		`RateLimit-Policy: "slots";q=5;qu="concurrent-requests"`:   "ok",
		`RateLimit: "login";a=0;w=240`:                             "ok", // the time until the next unit
	} {
		name, value, _ := strings.Cut(line, ": ")
		site := fixedWindow{limit: 5, window: quarterHour, before: func(next http.Handler) http.HandlerFunc {
			return func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set(name, value)
				next.ServeHTTP(w, r)
			}
		}}
		same(t, line+": "+summary(site.probe(t, Options{Expect: 5, Window: quarterHour})), line+": "+want)
	}
	s := newSite(t, policyWith("limit: 5, window: 4m")+"ratelimit_headers: draft-10")
	contains(t, s.probe(s.limited(login), Options{Expect: 5, Window: quarterHour}), "note   the server announces a window of 4m, not 15m.")
}
