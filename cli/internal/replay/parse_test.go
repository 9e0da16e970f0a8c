package replay

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"strings"
	"testing"
	"time"
)

const (
	stamp      = `[01/Jan/2026:00:00:00 +0000] `
	envoyStamp = `[2026-01-01T00:00:00.250Z] `
	caddyLine  = `{"level":"info","ts":1767225600.1234567,"logger":"http.log.access","msg":"handled request","request":{"remote_ip":"10.0.0.1","remote_port":"41342",` +
		`"client_ip":"192.0.2.1","proto":"HTTP/2.0","method":"GET","host":"example.org","uri":"/a","headers":{"User-Agent":["curl/8.5.0"],"Accept":["*/*"]}},` +
		`"bytes_read":0,"user_id":"","duration":0.000929675,"size":10900,"status":200,"resp_headers":{"Server":["Caddy"],"Content-Type":["application/json"]}}`
)

var (
	epoch  = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	custom = Format{
		Time: "t", Method: "http.m", Path: "http.p", Address: "ip", Account: "u", ForwardedFor: true,
		Params: map[string]string{"org": "o"}, Costs: map[string]string{"": "c", "prompt": "c"},
	}
)

var lineTests = []struct {
	format     Format
	line, want string
}{
	{Format{}, `192.0.2.1 - - ` + stamp + `"GET /a?b HTTP/1.1" 200 5`, `0s GET /a?b <192.0.2.1> <>`},
	{Format{}, `2001:db8::1 id u 1 [01/Jan/2026:05:30:07 +0530] "PUT /a HTTP/2.0" 200 - "-" "x \"y\"" "::2" 3ms`, `7s PUT /a <2001:db8::1> <u 1>`},
	{Format{}, `example.org:443 192.0.2.1 - "" ` + stamp + `"GET /\"\x22\xC3\xA4 HTTP/1.1" 200 5`, `0s GET /""ä <192.0.2.1> <>`},
	{Format{}, `web-1  | ::1, ::2 - [u] ` + stamp + `"GET http://example.org/a HTTP/1.1" - -`, `0s GET /a <::1, ::2> <[u]>`},
	{Format{IgnoreAccounts: true}, `::1 - u ` + stamp + `"GET /a" 200 5`, `0s GET /a <::1> <>`},
	{custom, `::1 - - ` + stamp + `"GET /a HTTP/1.1" 200 5 "-" "x\" \"::3" "::2"`, `0s GET /a <::2> <>`},
	{custom, `::1 - - ` + stamp + `"GET /a HTTP/1.1" 200 5 "-" "x" "-"`, `0s GET /a <::1> <>`},
	{Format{}, envoyStamp + `"GET /a" HTTP/2" 200 - 0 5 9 8 "::1,::2" "x" "y" "id" "host" "[::3]:80"`, `250ms GET /a" <::1,::2> <>`},
	{Format{}, envoyStamp + `"GET /a HTTP/2" 200 - via_upstream - "-" 0 5 9 8 "::1" "x" "id"`, `250ms GET /a <::1> <>`},
	{Format{}, caddyLine, `122.527025ms GET /a <192.0.2.1> <>`},
	{Format{}, `{"ts":1767225601500,"user_id":"u","request":{"method":"GET","uri":"\/a","remote_ip":"::1"}}`, `1.5s GET /a <::1> <u>`},
	{custom, `{"t":"2026-01-01T01:00:00+01:00","http.m":"GET","http":{"p":"/a"},"ip":["::1","::2"],"u":9007199254740993,"o":["x"],"c":"2e3"}`,
		`0s GET /a <::1,::2> <9007199254740993> map[org:x] map[:2000 prompt:2000]`},
	{custom, `{"t":"2026-01-01 00:00:00,5","http.m":"GET","http.p":"/a","u":"-","o":"","c":null}`, `500ms GET /a <> <>`},
	{custom, `{"t":"1767225600000000001","http.m":"GET","http.p":"/a"}`, `1ns GET /a <> <>`},
	{custom, `{"t":1.767225602e+15,"http.m":"GET","http.p":"/a"}`, `2s GET /a <> <>`},

	{Format{}, `hello`, errFormat.Error()},
	{Format{}, `::1 - - ` + stamp + `"GET /a HT`, errCut.Error()},
	{Format{}, `::1 - - ` + stamp + `"-" 408 0`, errRequest.Error()},
	{Format{}, `::1 - - ` + stamp + `"\x16\x03 \x01" 400 0`, errRequest.Error()},
	{Format{}, `::1 - - ` + stamp + "\"GET /a\" 200 0\r::1", errCR.Error()},
	{Format{}, `::1 - - [01/Jan/9999:00:00:00 +0000] "GET /a" 200 0`, `the time "01/Jan/9999:00:00:00 +0000" is not between 1970 and 2095`},
	{Format{}, `::1 - - [01/02/2026 10:00] "GET /a" 200 0`, `the time "01/02/2026 10:00" is not RFC 3339, Unix time or like 02/Jan/2006:15:04:05 -0700`},
	{Format{}, caddyLine[:len(caddyLine)-1], errJSON.Error()},
	{Format{}, caddyLine + caddyLine, errJSON.Error()},
	{Format{}, `{"time":1}`, `no method or path in the known fields`},
	{custom, `{"t":1,"http.m":"GET"}`, `no path in the known fields, and no value in "http.p"`},
	{Format{}, haproxy + `"<BADREQ>"`, errRequest.Error()},
	{Format{}, `2001:db8::1:80` + haproxy[14:] + `"GET /#22#C3#A4#2 HTTP/1.1"`, `250ms GET /"ä#2 <2001:db8::1> <>`},
	{Format{}, `::1 - [::2] - u ` + stamp + request, `0s GET /a <::2> <u>`},
	{Format{}, `::1 id u ` + stamp + `"GET /a HTTP/1.1" 304 - 1500`, `0s GET /a <::1> <u>`},
	{Format{}, `2001:db8:: - - ` + stamp + request, `0s GET /a <2001:db8::> <>`},
	{Format{}, strings.Repeat("web | ", maxWrappers+1) + combined, errFormat.Error()},
	{Format{Time: "t", Method: "r", Path: "r", Duration: "d", DurationUnit: time.Millisecond}, `{"t":1767225602.0,"r":"GET /a HTTP/2","d":1500}`, `500ms GET /a <> <>`},
	{Format{Duration: "d"}, `{"d":9e9,` + caddyLine[1:], `the duration "9e9" in the field "d" is not between 0 and 30 days; check the unit in --duration-field`},
	{Format{Method: "m", Path: "p"}, `{"ts":1767225602,"m":"GET","p":"/a","duration":250}`, `2s GET /a <> <>`},
	{Format{Time: "t"}, `{"t":1767225602.0,` + caddyLine[1:], `2s GET /a <192.0.2.1> <>`},
	{custom, `{"t":1,"http.m":"GET","http.p":"/a","c":1.5}`, `the cost "1.5" in the field "c" is not a whole number of 0 or more`},
}

func show(e *entry, err error) string {
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprintf("%s %s %s <%s> <%s>", time.Unix(0, e.at).Sub(epoch), e.method, e.target, e.address, e.account)
	if len(e.params)+len(e.costs) > 0 {
		text += fmt.Sprintf(" %v %v", e.params, e.costs)
	}
	return text
}

func TestParse(t *testing.T) {
	for _, tt := range lineTests {
		same(t, show(newParser(tt.format).parse([]byte(tt.line))), tt.want)
	}
}

func FuzzLine(f *testing.F) {
	for _, tt := range lineTests {
		f.Add([]byte(tt.line))
	}
	for _, s := range samples {
		f.Add([]byte(s.log))
	}
	for _, wrapping := range wrappings {
		f.Add([]byte(wrapping(combined)))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		for _, format := range []Format{{}, custom} {
			p := newParser(format)
			e, err := p.parse(line)
			if err == nil && (e.at < 0 || e.method == "" || e.target == "" || e.costs[""] < 0) {
				t.Errorf("invalid entry %+v", e)
			}
			if err != nil {
				for text := range strings.SplitSeq(advise(err).text, "\n") {
					same(t, printable(text), text)
				}
			}
			if err == nil && line[0] == '{' && !jsontext.Value(bytes.TrimSpace(line)).IsValid(lenient...) {
				t.Error("accepted invalid JSON")
			}
			// No line changes the meaning of another, except for headers and parts.
			p.columns, p.parts = nil, nil
			same(t, show(p.parse([]byte(caddyLine))), show(newParser(format).parse([]byte(caddyLine))))
			same(t, show(p.parse(line)), show(e, err))
		}
	})
}
