package replay

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/internal/clientip"
)

const (
	request  = `"GET /a HTTP/1.1" 200 5 "-" "curl/8"`
	combined = `192.0.2.1 - - ` + stamp + request
	istio    = envoyStamp + `"GET /a HTTP/1.1" 200 - via_upstream - "-" 0 5 9 8 "-" "x" y" "id" "example.org" "10.0.0.5:80" inbound|80|| 127.0.0.6:1 10.0.0.5:80 192.0.2.1:4711 - default`
	alb      = `h2 2026-01-01T00:00:09.000000Z app/lb/1 192.0.2.1:4711 10.0.0.5:80 0.001 8.700 0.000 200 200 9 5 "GET https://example.org:443/a HTTP/2.0" "x [y] " ` +
		`- - - "Root=1" "example.org" "-" 0 2026-01-01T00:00:00.250000Z "forward" "-" "-" "10.0.0.5:80" "200" "-" "-" TID_1`
	haproxy    = `192.0.2.1:4711 [01/Jan/2026:00:00:00.250] web~ api/one 0/0/1/19/20 200 5 - - ---- 1/1/0/0/0 0/0 `
	cloudFront = "#Version: 1.0\n#Fields: date time c-ip cs-method cs(Host) cs-uri-stem cs(User-Agent) x-host-header time-taken\n" +
		"2026-01-01\t00:00:02\t192.0.2.1\tGET\td1.example\t/a\tx y\texample.org\t1.900"
	google = `{"httpRequest":{"remoteIp":"192.0.2.1","requestMethod":"GET","requestUrl":"https://example.org/a","latency":"9s"},"jsonPayload":{"a":"}"},"timestamp":"2026-01-01T00:00:00.25Z"}`
)

// samples have one request for /a from 192.0.2.1, which arrives at the given time after the epoch.
var samples = map[string]struct{ log, at, host string }{
	"combined":          {combined, "0s", ""},
	"virtual host":      {`example.org:443 ` + combined, "0s", "example.org"},
	"host as ident":     {`192.0.2.1 example.org - ` + stamp + request, "0s", "example.org"},
	"quoted list":       {`example.org:443 "198.51.100.1, 192.0.2.1" 10.0.0.9 - - ` + stamp + request, "0s", "example.org"},
	"quoted list alone": {`"198.51.100.1, 192.0.2.1" - - ` + stamp + request, "0s", ""},
	"empty quoted list": {`example.org "-" ` + combined, "0s", "example.org"},
	"list before peer":  {`198.51.100.1, 192.0.2.1 10.0.0.9 - - ` + stamp + request, "0s", ""},
	"old ingress-nginx": {`10.0.0.9 - [192.0.2.1] - - [01/Jan/2026:00:00:03 +0000] ` + request + ` 90 2.020 [shop-80] 10.0.0.5:80 5 2.020 200 0`, "1s", ""},
	"Traefik":           {combined + ` 7 "api@file" "http://10.0.0.5" 9000ms`, "0s", ""},
	"Envoy":             {envoyStamp + `"GET /a HTTP/2" 200 - 0 5 9 8 "192.0.2.1" "x" "id" "example.org" "10.0.0.5:80"`, "250ms", "example.org"},
	"Istio":             {istio, "250ms", "example.org"},
	"ALB":               {alb, "250ms", "example.org"},
	"Classic ELB":       {`2026-01-01T00:00:00.250000Z lb 192.0.2.1:4711 - -1 -1 -1 503 0 0 0 "GET http://example.org:80/a HTTP/1.1" "x" - -`, "250ms", "example.org"},
	"early Classic ELB": {`2026-01-01T00:00:00.250000Z lb 192.0.2.1:4711 10.0.0.5:80 0.1 0.1 0.1 200 200 0 31 "GET http://example.org:80/a HTTP/1.1"`, "250ms", "example.org"},
	"JSON after a host": {`2026-02-02T00:00:00.1+00:00 198.51.100.9  { "ts": 1767225600, "request": { "client_ip": "192.0.2.1", "method": "GET", "uri": "/a" } }`, "0s", ""},
	"JSON after a tag":  {`[info]{"ts":1767225600,"request":{"client_ip":"192.0.2.1","method":"GET","uri":"/a"}}`, "0s", ""},
	"HAProxy":           {haproxy + `"GET /a HTTP/1.1"`, "250ms", ""},
	"HAProxy captures":  {haproxy + `{x y/1.0|example.org} {text/html} "GET /a HTTP/1.1" 0/0000/0/0/0 example.org/TLSv1.3/X`, "250ms", "example.org"},
	"HAProxy cut":       {haproxy + `"GET https://example.org/a?q=xxx`, "250ms", "example.org"},
	"CloudFront":        {cloudFront, "0s", "example.org"},
	"IIS":               {"#Software: IIS\n#Fields: date time cs-method cs-uri-stem cs-username c-ip time-taken\n2026-01-01 00:00:03 GET /a - 192.0.2.1 2015", "1s", ""},
	"Caddy":             {`{"ts":1767225601.5,"duration":1.25,"request":{"client_ip":"192.0.2.1","method":"GET","host":"Example.org","uri":"/a"}}`, "250ms", "example.org"},
	"Caddy's console":   {"2026/01/01 00:00:01.500\t\x1b[34mINFO\x1b[0m\thttp.log.access.log0\thandled request\t" + `{"request": {"remote_ip": "192.0.2.1", "method": "GET", "uri": "/a"}, "duration": 1.25}`, "250ms", ""},
	"Traefik's JSON":    {`{"ClientHost":"192.0.2.1","ClientUsername":"-","Duration":9000000000,"RequestHost":"example.org","RequestMethod":"GET","RequestPath":"/a","StartUTC":"2026-01-01T00:00:00.25Z","time":"2026-01-01T00:00:09Z"}`, "250ms", "example.org"},
	"Istio's JSON":      {`{"start_time":"2026-01-01T00:00:00.250Z","method":"GET","path":"/a","x_forwarded_for":null,"authority":"example.org:80","downstream_remote_address":"192.0.2.1:4711","duration":9000}`, "250ms", "example.org"},
	"Envoy Gateway":     {`{"start_time":"2026-01-01T00:00:00.250Z","method":"GET","x-envoy-origin-path":"/a","x-forwarded-for":"192.0.2.1",":authority":"example.org"}`, "250ms", "example.org"},
	"Cloudflare":        {`{"ClientIP":"192.0.2.1","ClientRequestHost":"example.org","ClientRequestMethod":"GET","ClientRequestURI":"/a","EdgeStartTimestamp":1767225600250000000}`, "250ms", "example.org"},
	"Google Cloud":      {google, "250ms", "example.org"},
	"CloudFront's JSON": {`{"date":"2026-01-01","time":"00:00:02","c-ip":"192.0.2.1","cs-method":"GET","cs-uri-stem":"/a","time-taken":"0.002"}`, "2s", ""},
}

func quote(line string) string { return strings.ReplaceAll(strconv.Quote(line), `\x1b`, `\u001b`) }

// wrappings turn a line into what a tool prints or stores.
var wrappings = map[string]func(line string) string{
	"nothing":          func(l string) string { return l },
	"Compose":          func(l string) string { return "web-1  | " + l },
	"Compose in color": func(l string) string { return "\x1b[36mweb_1  |\x1b[0m 2026-02-02T00:00:00.000000000Z " + l },
	"kubectl":          func(l string) string { return "[pod/web-1/proxy] 2026-02-02T01:00:00.000000000+01:00 " + l },
	"CRI":              func(l string) string { return "2026-02-02T00:00:00.1Z stdout F " + l },
	"CRI in parts": func(l string) string {
		return "2026-02-02T00:00:00.1Z stdout P " + l[:9] + "\n2026-02-02T00:00:00.1Z stdout F " + l[9:]
	},
	"syslog":   func(l string) string { return "<134>Feb  2 00:00:00 lb1 web[41]: " + l },
	"rsyslog":  func(l string) string { return "2026-02-02T00:00:00.1+00:00 lb1 web: " + l },
	"RFC 5424": func(l string) string { return "<134>1 2026-02-02T00:00:00Z lb1 web 41 - - " + l },
	"Docker": func(l string) string {
		return `{"log":` + quote(l+"\r\n") + `,"stream":"stdout","time":"2026-02-02T00:00:00Z"}`
	},
	"journald": func(l string) string { return `{"MESSAGE":` + quote(l) + `}` },
	"gcloud": func(l string) string {
		return "[\n  {\n    \"textPayload\": " + quote(l) + ",\n    \"timestamp\": \"2026-02-02T00:00:00Z\"\n  }\n]"
	},
	"strings": func(l string) string { return "[" + quote(l) + "]" },
}

func wrap(log string, wrapping func(string) string) (wrapped string) {
	for line := range strings.SplitSeq(log, "\n") {
		wrapped += wrapping(line) + "\n"
	}
	return wrapped
}

// summary replays a log under a limit that refuses every second request of a caller.
func summary(opts Options, texts ...string) string {
	r, err := Run(logs(texts...), opts)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(r.From.Sub(epoch), r.Requests, r.Skipped, r.Undecided, r.Refusals.Top, r.Unrouted)
}

// readAll returns the entries of a log, and its problems.
func readAll(p *parser, log string) string {
	s, _ := newSource(logs(log)[0], p)
	var got []string
	for e, err := s.next(); err == nil; e, err = s.next() {
		path, _, _ := strings.Cut(e.target, "?")
		got = append(got, fmt.Sprintf("%s %s %s %s <%s>", time.Unix(0, e.at).Sub(epoch), e.method, path, clientip.Trim(lastOf(e.address)), e.account))
	}
	return fmt.Sprint(got, s.problems)
}

func TestReadsEveryFormatInEveryWrapper(t *testing.T) {
	p := newParser(Format{})
	for format, s := range samples {
		for wrapper, wrapping := range wrappings {
			if got, want := readAll(p, wrap(s.log, wrapping)), "["+s.at+" GET /a 192.0.2.1 <>] []"; got != want {
				t.Errorf("%s in %s:\n got %s\nwant %s", format, wrapper, got, want)
			}
		}
	}
}

func TestFindsHosts(t *testing.T) {
	p := newParser(Format{})
	p.filter, _ = (&Filter{Hosts: []string{"example.org"}}).compile()
	for format, s := range samples {
		want := "[" + s.at + " GET /a 192.0.2.1 <>] []"
		if s.host == "" {
			want = fmt.Sprintf("[] [{log0 %d %v}]", strings.Count(s.log, "\n")+1, errNoHost)
		}
		same(t, format+readAll(p, s.log), format+want)
	}
}

func TestFilterChoosesByPathAndHost(t *testing.T) {
	f, _ := (&Filter{
		Paths: []string{"/api/", " /v*/shop"}, ExcludePaths: []string{"*.css"}, Hosts: []string{"*.example.org", "[::1]:80"}, ExcludeHosts: []string{"cdn.*"},
	}).compile()
	for url, want := range map[string]bool{
		"a.example.org/api": true, "A.Example.org.:443/API/x?y.css": true, "[::1]/v2/shop/1": true,
		"a.example.org/apis": false, "a.example.org/api/x.CSS?v=1": false, "cdn.example.org/api": false, "example.org/api": false, "a.example.org.test/api": false,
	} {
		slash := strings.IndexByte(url, '/')
		same(t, fmt.Sprint(url, f.apply(&rawEntry{host: url[:slash], entry: entry{target: url[slash:]}}) == nil), fmt.Sprint(url, want))
	}
}

func TestReadsJSONInAnyLayout(t *testing.T) {
	opts, pretty := oneBucket(t, "limit: 1, window: 1m"), strings.NewReplacer(`{"`, "{\r\n  \"", `,"`, ",\r\n  \"").Replace(google)
	padded := strings.Replace(google, `"a"`, `"`+strings.Repeat("x", maxLine*2/3)+`"`, 1)
	long := strings.Replace(google, "/a", "/a?"+strings.Repeat("x", 16<<10), 1)
	docker := `{"log":` + quote(long[:16<<10]) + `,"stream":"stdout"}` + "\n" + `{"log":` + quote(long[16<<10:]+"\n") + `,"stream":"stdout"}` + "\n"
	for _, log := range []string{
		"[" + padded + "," + padded + "]", "\ufeff\n[\n" + pretty + ",\n" + pretty + "\n]\n", pretty + "\n" + pretty, zip("[" + google + "][][" + google + "]"),
		`[{"jsonPayload":` + google + `},{"_source":` + google + `}]`, "web-1 proxy " + google + "\nweb-1 proxy " + istio, docker + docker,
	} {
		same(t, summary(opts, log), "250ms 2 0 0 [{192.0.2.1 1}] [{GET /a 2}]")
	}
	r := replay(t, opts, "[\n"+google+",\n7,\n{\"a\":\""+strings.Repeat("x", maxLine)+"\"},\n"+google+",\n"+google[:50])
	same(t, fmt.Sprint(r.Requests, r.Problems), fmt.Sprintf("2 [{log0 3 %v} {log0 4 %v} {log0 6 %v}]", errFormat, errLong, errJSON))
	same(t, summary(opts, "[\n"+google+",\n{\n"+strings.Repeat(padded+",\n", 2)), "log0:3: the JSON object that begins here does not end")
}

func TestReadsLogWithNewestLineFirst(t *testing.T) {
	same(t, summary(oneBucket(t, "limit: 1, window: 1m"), lines("192.0.2.1", "/a", 9000, 5001, 5000, 0)), "0s 4 0 0 [{192.0.2.1 1}] [{GET /a 4}]")
}

func TestEachLogHasItsOwnFields(t *testing.T) {
	same(t, summary(oneBucket(t, "limit: 9, window: 1m"), cloudFront+strings.Repeat("\n2026-01-01\t00:00:09\t::1\tGET\t-\t/a\t-\t-\t-", 3), samples["IIS"].log+"\n2026-01-01 00:00:09 GET"),
		"0s 5 1 0 [] [{GET /a 5}]")
}

func TestWarnsOfBalancers(t *testing.T) {
	const unused = "100% of the requests have another client address in X-Forwarded-For; if a proxy of yours sets it, pass --forwarded-for"
	text := func(format string) string { return `10.0.%d.5 - - ` + stamp + request + format }
	for _, format := range []string{
		text(` "192.0.2.%d"`), text(` "example.org" 0.001 "::9, 192.0.2.%d"`), text(` 192.0.2.%d`),
		"10.0.%d.5" + haproxy[9:] + `{example.org|192.0.2.%d} "GET /a HTTP/1.1"`,
		`{"ts":1,"duration":0,"request":{"remote_ip":"10.0.%d.5","method":"GET","uri":"/a","headers":{"X-Forwarded-For":["192.0.2.%d"]}}}`,
		"#Fields: date time c-ip cs-method cs-uri-stem X-Forwarded-For\n2026-01-01 00:00:00 10.0.%d.5 GET /a ::9,+192.0.2.%d",
	} {
		var log string
		for i := range 30 {
			log += fmt.Sprintf(format+"\n", i%2, i)
		}
		opts := oneBucket(t, "limit: 1, window: 1m")
		same(t, replay(t, opts, log).Warnings[0], unused)
		opts.Format.ForwardedFor = true
		r := replay(t, opts, log)
		warnings := 1 // the log is short
		if isCaddys := format[0] == '{'; isCaddys {
			warnings++ // its forward auth needs two hops
		}
		same(t, fmt.Sprint(r.Callers, r.Refused, len(r.Warnings)), fmt.Sprint("30 0 ", warnings))
	}
	opts := oneBucket(t, "limit: 99, window: 1m")
	same(t, replay(t, opts, strings.Repeat(lines("10.0.0.5", "/", 0)+lines("10.0.1.5", "/", 60), 10)).Warnings,
		"[all requests come from 2 private addresses, which are probably proxies; see --forwarded-for, --address-field and client_ip.trusted_hops]")
	for _, tail := range []string{` "192.0.2.1, 10.0.0.5"`, ` "-" "10.0.0.5"`, ` "example.org" "10.0.0.5:80"`} {
		same(t, replay(t, opts, combined+tail+"\n"+lines("::1", "/", 60)).Warnings, "[]")
	}
}

func TestCountsEachRequestOnce(t *testing.T) {
	caddy := strings.Replace(caddyLine, "http.log.access", "http.log.error.log0", 1) + "\n" + caddyLine + "\n"
	traefik := `127.0.0.1 - - ` + stamp + `"GET /v1/forward-auth?unready=502 HTTP/1.1" 200 0 "-" "-" 2 "weir@file" "http://127.0.0.1:8080" 1ms` + "\n" + samples["Traefik"].log + "\n"
	opts := oneBucket(t, "limit: 9, window: 1m")
	same(t, replay(t, opts, strings.Repeat(caddy, 5)).Requests, "5")
	same(t, replay(t, opts, strings.Repeat(traefik, 3)).Requests, "3")
}

func TestStallIsNoBurst(t *testing.T) {
	const end = `192.0.2.1 - - [01/Jan/2026:00:00:08 +0000] ` + request
	for format, want := range map[string]string{
		end + ` 90 %d.004 [shop-80] [] 10.0.0.5:80 5 0.004 200 id`: "0 false",
		end + ` "-" %d.004`:                       "0 false",
		end + ` urt="0.001" rt=%d.004`:            "0 false",
		end + ` %d "api@file" "-" 1ms`:            "6 false", // Traefik logs the arrival
		end + ` %d`:                               "6 true",
		cloudFront[:len(cloudFront)-5] + "%d.004": "0 false",
		`{"ts":1767225608.5,"duration":%d.004,"request":{"client_ip":"::1","method":"GET","uri":"/"}}`: "0 false",
		`{"ts":1767225608.5,"size":%d,"request":{"client_ip":"::1","method":"GET","uri":"/"}}`:         "6 true",
		strings.Replace(alb, "00:00:00.25", "00:00:0%d.25", 1):                                         "0 false",
	} {
		var log string
		for i := range 8 {
			log += fmt.Sprintf(format+"\n", 7-i)
		}
		r := replay(t, oneBucket(t, "limit: 2, window: 1s"), log)
		same(t, fmt.Sprint(format, r.Refused, strings.Contains(r.String(), "after a stall")), format+want)
	}
}

func TestUnknownLogGetsAdvice(t *testing.T) {
	const start = "log0 has no readable line; line "
	for log, want := range map[string]string{
		"a,b\n": start + `1: not in a known format
Convert each request to a line of JSON, for example with awk or jq:
  {"ts":"2026-03-02T09:00:01Z","request":{"client_ip":"192.0.2.1","method":"GET","uri":"/orders/7"}}`,
		"starting\n" + `{"message":"ready"}` + "\n" + `web | {"size":5,"at":"2026-01-01T00:00:00Z","upstream":"10.0.0.5:80","referer":"http://a/","http":{"verb":"GET","the url":"/a"},"peer":"::1","message":"done","\u001b":1}`: start +
			`3: no time, method or path in the known fields
Its fields are: size, at, upstream, referer, http.verb, http.the url, peer, message, "\x1b"
Try: --time-field at --method-field http.verb --path-field 'http.the url' --address-field peer
With these, the line is: GET /a from ::1 at 2026-01-01 00:00:00 UTC`,
		`{"time_local":"01/Jan/2026:00:00:00 +0000","request":"GET /a HTTP/1.1","remote_addr":"::1","request_time":"0.020"}`: start +
			`1: no time, method or path in the known fields
Its fields are: time_local, request, remote_addr, request_time
Try: --time-field time_local --method-field request --path-field request --address-field remote_addr --duration-field request_time
With these, the line is: GET /a from ::1 at 2026-01-01 00:00:00 UTC`,
		`{"ts":1767225600,"p":"/a"}`: start + `1: no method or path in the known fields
Its fields are: ts, p
Try: --time-field ts --method-field FIELD --path-field FIELD --address-field FIELD`,
		`{"service":{"path":"/backend","created_at":1700000000},"upstream_uri":"/backend/a","request":{"method":"POST","url":"https://example.org/a","uri":"/a?key=1"},"client_ip":"192.0.2.7","started_at":1767225600000}`: start +
			`1: no time in the known fields
Its fields are: service.path, service.created_at, upstream_uri, request.method, request.url, request.uri, client_ip, started_at
Try: --time-field started_at --method-field request.method --path-field request.uri --address-field client_ip
With these, the line is: POST /a from 192.0.2.7 at 2026-01-01 00:00:00 UTC
The field upstream_uri has another path, /backend/a; choose the one that weir will be asked about`,
		`lb[7]: {"qs":"1700000000","meth":"POST","date":1767225600.1,"path":"/a","serverIP":"10.0.0.5","s-ip":"10.0.0.5","via":"10.0.0.6"}`: start +
			`1: no time or method in the known fields
Its fields are: qs, meth, date, path, serverIP, s-ip, via
Try: --time-field date --method-field meth --path-field path --address-field FIELD
With these, the line is: POST /a at 2026-01-01 00:00:00 UTC`,
		`{"records":[{"time":"2026-01-01T00:00:00Z"}]}`: start + `1: the field records holds a list of objects
Give each a line of its own: jq -c '.["records"][]' FILE`,
		"2026-01-01\t00:00:01\tFRA1\t400\t192.0.2.7\tPOST\t/a": start + `1: columns as in the logs of CloudFront or IIS, but no line with #Fields names them; ` +
			`put that line of the original file first`,
		"#Fields: date time c-ip\n2026-01-01 00:00:01 192.0.2.7 POST /a": start + `2: 5 columns, but #Fields names 3`,
		`[01/Jan/2026:00:00:01 +0000] - 200 200 - POST https example.org "/a" [Client 192.0.2.7] [Sent-to 10.0.0.5] "curl/8" "-"`: start + `1: not in a known format
Convert each request to a line of JSON, for example with awk or jq:
  {"ts":"2026-03-02T09:00:01Z","request":{"client_ip":"192.0.2.1","method":"GET","uri":"/orders/7"}}`,
	} {
		same(t, summary(oneBucket(t, "limit: 1, window: 1m"), log), want)
	}
}

func TestReadsEscapedListsOfAddresses(t *testing.T) {
	for _, separator := range []string{",+", ",%20", ",%2520", `,\x20`, "%2C%20"} {
		log := "#Fields: date time c-ip cs-method cs-uri-stem x-forwarded-for\n2026-01-01\t00:00:01\t10.0.0.9\tGET\t/a\t203.0.113.4" + separator + "192.0.2.7"
		same(t, readAll(newParser(Format{ForwardedFor: true}), log), "[1s GET /a 192.0.2.7 <>] []")
	}
}

func TestUndecidedRequestNamesItsLine(t *testing.T) {
	r := replay(t, oneBucket(t, "limit: 9, window: 1m"), lines("::1", "/", 0), lines("::1", "/", 0)+lines("::1", "/%zz", 1, 60))
	same(t, r.Warnings, "[2 requests not decided: the path is malformed (first at log1:2)]")
}

// FuzzSource covers what spans lines: arrays, headers and parts.
func FuzzSource(f *testing.F) {
	for _, wrapping := range wrappings {
		f.Add(wrap(cloudFront+"\n"+alb+"\n"+samples["IIS"].log+"\n"+samples["HAProxy captures"].log+"\n"+google, wrapping))
	}
	p := newParser(Format{ForwardedFor: true})
	f.Fuzz(func(t *testing.T, log string) {
		s, err := newSource(logs(log)[0], p)
		for err == nil {
			var e *entry
			if e, err = s.next(); err == nil && (e.at < 0 || e.method == "" || e.target == "" || e.line < 1) {
				t.Errorf("invalid entry %+v", e)
			}
		}
		for line := range strings.SplitSeq(err.Error(), "\n") {
			same(t, printable(line), line)
		}
	})
}
