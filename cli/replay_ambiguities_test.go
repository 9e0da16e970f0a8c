package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// replayCase is a log in which one visitor sends 30 logins within three seconds, unless it says otherwise.
type replayCase struct {
	name   string
	line   string // see loginLog
	hops   int
	bucket string // further fields
	flags  string
	want   string // exit status, and the requests, refusals and callers of the report
	says   string // part of a warning or of the error; if it begins with !, of none
}

// loginLog repeats a line 30 times. In it, NUM counts, SLOW is between 50 and 949, and CLF, ISO and UNIX are the time.
func loginLog(line string) string {
	if strings.HasSuffix(line, "\n") {
		return line
	}
	var log strings.Builder
	for i := range 30 {
		strings.NewReplacer(
			"NUM", fmt.Sprint(i+1), "SLOW", fmt.Sprint(50+i*377%900), "CLF", fmt.Sprintf("[01/Jan/2026:12:00:0%d +0000]", i/10),
			"ISO", fmt.Sprintf("2026-01-01T12:00:0%d.%d00Z", i/10, i%10), "UNIX", fmt.Sprintf("176726880%d.%d", i/10, i%10),
		).WriteString(&log, line+"\n")
	}
	return log.String()
}

func checkReplays(t *testing.T, cases []replayCase) {
	t.Parallel()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			rules := writeLimits(t, fmt.Sprintf("version: 1\nclient_ip: {trusted_hops: %d}\nbuckets: {login: {limit: 10, %s}}\n"+
				"routes: {POST /login: [login]}", max(c.hops, 1), cmp.Or(c.bucket, "window: 1m")))
			log := filepath.Join(t.TempDir(), "log")
			if err := os.WriteFile(log, []byte(loginLog(c.line)), 0o600); err != nil {
				t.Fatal(err)
			}
			args := []string{"replay", "--json", "--max-refused=1%", "--policy", rules, log}
			status, stdout, stderr := command(append(args, strings.Fields(c.flags)...)...)
			var r struct{ Requests, Refused, Callers int }
			json.Unmarshal([]byte(stdout), &r) // there is no report after some errors
			got := fmt.Sprintf("%d: %d requests, %d refused, %d callers", status, r.Requests, r.Refused, r.Callers)
			text, absent := strings.CutPrefix(c.says, "!")
			if !strings.HasPrefix(got, c.want) || strings.Contains(stdout+stderr, text) == absent {
				t.Errorf("got %s, want %s and %q in\n%s%s", got, c.want, c.says, stdout, stderr)
			}
		})
	}
}

const (
	oneVisitor   = "1: 30 requests, 20 refused, 1 callers"
	manyVisitors = "0: 30 requests, 0 refused, 30 callers"
	noneRefused  = "0: 30 requests, 0 refused, 1 callers"

	loggedLogin   = `CLF "POST /login HTTP/1.1" 200 5 "-" "curl/8"`
	directLogin   = `192.0.2.1 - - ` + loggedLogin
	balancedLogin = `10.0.0.9 - - ` + loggedLogin
	haproxyLogin  = `10.0.0.9:4711 [01/Jan/2026:12:00:00.NUM] web app/one 0/0/1/1/2 200 5 - - ---- 1/1/0/0/0 0/0 `
)

func caddyLogin(client, header, duration string) string {
	return `{"ts":UNIX,"duration":` + duration + `,"status":200,"request":{"remote_ip":"10.0.0.9","client_ip":"` + client +
		`","method":"POST","uri":"/login","headers":{"X-Forwarded-For":["` + header + `"]}}}`
}

func TestReplayFindsTheVisitorAsANodeDoes(t *testing.T) {
	const forged, flag = "203.0.113.NUM, 192.0.2.1", "--forwarded-for"
	const traefik = ` - - ` + loggedLogin + ` NUM "app@file" "http://10.0.0.5" 2ms`
	const traefikJSON = `{"StartUTC":"ISO","RequestMethod":"POST","RequestPath":"/login","ClientAddr":"10.0.0.9:4711","ClientHost":"`
	const envoy = `[ISO] "POST /login HTTP/1.1" 200 - 0 5 9 8 "` + forged + `,10.0.0.9" "curl/8" "id" "example.org" "10.0.0.5:80"`
	checkReplays(t, []replayCase{
		{name: "Caddy", line: caddyLogin("10.0.0.9", forged, "0.002"), hops: 2, flags: flag, want: oneVisitor},
		{name: "Caddy without the flag", line: caddyLogin("203.0.113.NUM", forged, "0.002"), hops: 2, want: oneVisitor},
		{name: "Caddy behind two", line: caddyLogin("10.0.0.9", forged+", 10.0.1.NUM", "0.002"), hops: 3, flags: flag, want: oneVisitor},
		{name: "Caddy, many", line: caddyLogin("10.0.0.9", "192.0.2.NUM", "0.002"), hops: 2, flags: flag, want: manyVisitors},
		{name: "a later field", line: balancedLogin + ` "192.0.2.1" (10.0.1.NUM)`, flags: flag, want: oneVisitor},
		{name: "a later empty field", line: balancedLogin + ` "192.0.2.1" (-)`, flags: flag, want: oneVisitor},
		{name: "Caddy alone", line: caddyLogin("10.0.0.9", forged, "0.002"), want: oneVisitor, says: "!raise client_ip"},
		{name: "Caddy, too few hops", line: caddyLogin("192.0.2.NUM", "192.0.2.NUM", "0.002"), want: manyVisitors, says: "raise client_ip"},
		{name: "Traefik", line: forged + traefik, hops: 2, want: oneVisitor, says: "!raise client_ip"},
		{name: "Traefik, many", line: "192.0.2.NUM" + traefik, hops: 2, flags: flag, want: manyVisitors},
		{name: "Traefik, too few hops", line: forged + traefik, want: oneVisitor, says: "raise client_ip"},
		{name: "Traefik's JSON", line: traefikJSON + forged + `"}`, hops: 2, want: oneVisitor},
		{name: "nginx", line: balancedLogin + ` "` + forged + `"`, hops: 2, flags: flag + " --missing-hops=1", want: oneVisitor},
		{name: "nginx with one hop", line: balancedLogin + ` "` + forged + `"`, flags: flag, want: oneVisitor},
		{name: "too many hops", line: balancedLogin + ` "192.0.2.NUM"`, hops: 3, flags: flag, want: "2:", says: "30 requests not decided"},
		{name: "HAProxy", line: haproxyLogin + `{` + forged + `} "POST /login HTTP/1.1"`, hops: 2, flags: flag, want: oneVisitor},
		{name: "Envoy", line: envoy, hops: 2, flags: flag, want: oneVisitor},
		{
			name: "Envoy's JSON", line: `{"start_time":"ISO","method":"POST","path":"/login","x_forwarded_for":"` + forged + `,10.0.0.9"}`, hops: 2,
			want: oneVisitor,
		},
	})
}

func TestReplayAsksWhetherTheHeaderIsComplete(t *testing.T) {
	const flag, complete, asks = "--forwarded-for", " --missing-hops=0", "pass --missing-hops 0 if"
	const app, cdn = balancedLogin + ` "192.0.2.1, 10.0.1.NUM"`, balancedLogin + ` "192.0.2.1, 203.0.113.NUM"`
	const added, arrived = `10.0.1.NUM - - ` + loggedLogin + ` "192.0.2.1, 10.0.1.NUM"`, balancedLogin + ` "192.0.2.NUM"`
	const own, ownTime = `{"@timestamp":"ISO","method":"POST","path":"/login","x_forwarded_for":"192.0.2.1`, "--time-field=@timestamp"
	free := strings.Replace(arrived, "POST /login", "GET /free", 1)
	forger := strings.Replace(balancedLogin, "CLF", "[01/Jan/2026:12:00:02 +0000]", 1) + ` "203.0.113.1, 192.0.2.1"` + "\n"
	checkReplays(t, []replayCase{
		{name: "an application", line: app, hops: 2, flags: flag, want: "2:", says: `log:1 has "192.0.2.1, 10.0.1.1"`},
		{name: "an application, said", line: app, hops: 2, flags: flag + complete, want: oneVisitor, says: "!" + asks},
		{name: "one balancer", line: balancedLogin + ` "192.0.2.NUM, 10.0.1.1"`, hops: 2, flags: flag, want: "2:", says: asks},
		{name: "a CDN", line: cdn, hops: 2, flags: flag, want: "2:", says: asks},
		{name: "among health checks", line: strings.Repeat(directLogin+"\n", 30) + app, hops: 2, flags: flag, want: "2:", says: asks},
		{name: "with the peer", line: added, hops: 2, flags: flag, want: "2:", says: asks},
		{name: "with the peer, said", line: added, hops: 2, flags: flag + complete, want: oneVisitor},
		{name: "Envoy's own fields", line: own + `,10.0.1.NUM"}`, hops: 2, flags: ownTime, want: "2:", says: asks},
		{name: "Envoy's own fields, said", line: own + `,10.0.1.NUM"}`, hops: 2, flags: ownTime + complete, want: oneVisitor},
		{name: "nginx's own fields", line: own + `"}`, hops: 2, flags: ownTime, want: oneVisitor, says: "!" + asks},
		{name: "nginx", line: arrived, hops: 2, flags: flag, want: manyVisitors, says: "!" + asks},
		{name: "one forger", line: loginLog(arrived) + forger, hops: 2, flags: flag, want: "0: 31 requests, 0 refused, 30 callers"},
		{name: "among free requests", line: strings.Repeat(free+"\n", 30) + app, hops: 2, flags: flag, want: "2:", says: asks},
		{name: "no entry is trusted", line: arrived, hops: 2, flags: flag + " --missing-hops=2", want: "2:", says: "trusts no entry"},
		{name: "nor with one hop", line: arrived, hops: 1, flags: flag + " --missing-hops=1", want: "2:", says: "trusts no entry"},
		{
			name: "nor in a named field", line: own + `"}`, hops: 2, flags: ownTime + " --address-field=x_forwarded_for --missing-hops=2",
			want: "2:", says: "let any --address-field name the peer's address",
		},
		{name: "no number of hops", line: arrived, flags: "--missing-hops=-1", want: "2:", says: "-1 is not between 0 and 1000"},
	})
}

func TestReplayApprovesNoVisitorsWhoGet403(t *testing.T) {
	const forbidden, flag = "30 of 30 requests have too few addresses", "--forwarded-for"
	const envoy = `[ISO] "POST /login HTTP/1.1" 200 - 0 5 9 8 "192.0.2.NUM" "curl/8" "id" "example.org" "10.0.0.5:80"`
	const traefik = `{"StartUTC":"ISO","RequestMethod":"POST","RequestPath":"/login",` +
		`"ClientAddr":"192.0.2.NUM:1","ClientHost":"192.0.2.NUM"}`
	direct := strings.ReplaceAll(caddyLogin("10.0.0.9", "", "0.002"), "10.0.0.9", "192.0.2.NUM")
	balanced := caddyLogin("10.0.0.9", "198.51.100.NUM", "0.002")
	checkReplays(t, []replayCase{
		{name: "Caddy may not trust its peer", line: balanced, hops: 2, want: "2:", says: "trusted_proxies lists it, pass " + flag},
		{name: "Caddy without a balancer", line: direct, hops: 2, want: "2:", says: forbidden},
		{name: "Caddy with one hop", line: direct, want: manyVisitors},
		{name: "Caddy before a proxy", line: direct, hops: 2, flags: "--missing-hops=2", want: manyVisitors},
		{name: "a third", line: balanced + "\n" + balanced + "\n" + direct, hops: 2, flags: flag, want: "2:", says: "30 of 90 requests"},
		{
			name: "a key of its own", line: balanced + "\n" + direct, hops: 2, bucket: "window: 1m, key: [ip]", flags: flag,
			want: "2:", says: "30 of 60 requests have too few addresses",
		},
		{
			name: "fewer than are tolerated", line: balanced + "\n" + balanced + "\n" + direct, hops: 2, flags: flag + " --max-refused=34%",
			want: "0: 90 requests, 0 refused", says: "30 requests not decided",
		},
		{name: "Traefik", line: traefik, hops: 2, want: "2:", says: forbidden},
		{name: "Envoy", line: envoy, hops: 2, want: "2:", says: forbidden},
		{name: "Envoy before a proxy", line: envoy, hops: 2, flags: "--missing-hops=1", want: manyVisitors},
		{
			name: "nginx", line: balancedLogin + ` "192.0.2.NUM"` + "\n" + balancedLogin, hops: 2, flags: flag,
			want: "2:", says: "30 of 60 requests",
		},
		{
			name: "a named field", line: `{"t":UNIX,"m":"POST","p":"/login","a":"192.0.2.NUM"}`, hops: 2,
			flags: "--time-field=t --method-field=m --path-field=p --address-field=a --missing-hops=0", want: "2:", says: forbidden,
		},
		{name: "nginx has found the visitor", line: "192.0.2.NUM - - " + loggedLogin, hops: 2, want: manyVisitors},
	})
}

func TestReplayReadsTheHeaderOrFails(t *testing.T) {
	var cases []replayCase
	for _, format := range []string{
		balancedLogin + ` xff=LIST`, balancedLogin + ` xff=LIST rt=0.002`,
		balancedLogin + ` host="example.org" x_forwarded_for="LIST" to="10.0.0.5"`,
		balancedLogin + ` (LIST) 0.002`, balancedLogin + ` 0.002 LIST`,
		`10.0.0.9 (LIST) - - ` + loggedLogin, `10.0.0.9 xff=LIST - - ` + loggedLogin,
	} {
		for _, list := range []string{"192.0.2.NUM", "203.0.113.1, 192.0.2.NUM"} {
			line := strings.Replace(format, "LIST", list, 1)
			cases = append(cases, replayCase{name: line, line: line, hops: 2, flags: "--forwarded-for --missing-hops=1", want: manyVisitors})
		}
	}
	for _, line := range []string{
		balancedLogin, balancedLogin + ` "-"`, balancedLogin + ` "example.org" xff=- 10.0.0.5`, haproxyLogin + `"POST /login HTTP/1.1"`,
		caddyLogin("10.0.0.9", "", "0.002"),
		`{"StartUTC":"ISO","RequestMethod":"POST","RequestPath":"/login","ClientAddr":"10.0.0.9:4711","ClientHost":"10.0.0.9"}`,
	} {
		cases = append(cases, replayCase{name: line, line: line, flags: "--forwarded-for", want: "2:", says: "no line has X-Forwarded-For"})
	}
	checkReplays(t, append(cases, replayCase{
		name: "half", line: balancedLogin + "\n" + balancedLogin + ` "192.0.2.NUM"`, flags: "--forwarded-for",
		want: "1: 60 requests, 20 refused, 31 callers", says: "50% of the requests have no X-Forwarded-For",
	}))
}

func TestReplayRespectsTheUnitOfDurations(t *testing.T) {
	const doubt = "unit is in doubt"
	assets := strings.Repeat(strings.Replace(directLogin, "POST /login", "GET /a.css", 1)+" 0.231\n", 12)
	health := strings.Replace(directLogin, "POST /login", "GET /up", 1) + " 0.045\n"
	caddy := func(duration string) string { return caddyLogin("10.0.0.9", "", duration) }
	checkReplays(t, []replayCase{
		{name: "morgan", line: directLogin + " SLOW.507 ms", want: oneVisitor, says: "!duration"},
		{name: "morgan with fields", line: directLogin + ` "-" "example.org" - SLOW.507 ms`, want: oneVisitor, says: "!duration"},
		{name: "a suffix", line: directLogin + " rt=SLOWms", want: oneVisitor, says: "!duration"},
		{name: "nginx", line: directLogin + " 0.SLOW", want: oneVisitor, says: "!" + doubt},
		{name: "long polls", line: directLogin + " 0.012\n" + directLogin + " 30.001", want: "1: 60 requests", says: "!" + doubt},
		{name: "morgan's health checks", line: health + directLogin + " SLOW.507", flags: "--reorder=1h", want: "2:", says: doubt},
		{name: "in seconds", line: health + directLogin + " 12.001", flags: "--duration-unit=s", want: "1: 60 requests", says: "!" + doubt},
		{name: "only long polls", line: directLogin + " rt=SLOW.001", flags: "--reorder=1h", want: noneRefused, says: "!" + doubt},
		{name: "Caddy's long polls", line: caddy("SLOW.5"), flags: "--reorder=1h", want: noneRefused, says: "!" + doubt},
		{name: "no unit", line: directLogin + " SLOW.507", want: "2:", says: "sorted log out of order, so their " + doubt},
		{name: "a few are slow", line: assets + directLogin + " SLOW.507", want: "2:", says: doubt},
		{name: "a few, reordered", line: assets + directLogin + " SLOW.507", flags: "--reorder=1h", want: "2:", says: doubt},
		{name: "a few, said", line: assets + directLogin + " SLOW.507", flags: "--duration-unit=ms", want: "1: 390 requests, 20 refused"},
		{name: "the remedy for nginx", line: directLogin + " NUM.507", want: "2:", says: "--duration-unit s for seconds"},
		{name: "no advice to reorder", line: directLogin + " SLOW.507", want: "2:", says: "!--reorder"},
		{name: "reordered", line: directLogin + " SLOW.507", flags: "--reorder=1h", want: "2: 30 requests, 0 refused", says: doubt},
		{name: "said to be ms", line: directLogin + " SLOW.507", flags: "--duration-unit=ms", want: oneVisitor, says: "!" + doubt},
		{
			name: "said to be slow", line: directLogin + " SLOW.507", flags: "--duration-unit=s --reorder=1h",
			want: noneRefused, says: "!" + doubt,
		},
		{name: "no such unit", line: directLogin, flags: "--duration-unit=h", want: "2:", says: "write s, ms, us or ns"},
		{name: "Caddy in ms", line: caddy("SLOW"), want: oneVisitor, says: doubt},
		{name: "Caddy in ns", line: caddy("SLOW000"), want: oneVisitor, says: doubt},
		{name: "Caddy, said", line: caddy("SLOW"), flags: "--duration-unit=ms", want: oneVisitor, says: "!duration"},
		{name: "Caddy's text", line: caddy(`"SLOW.5ms"`), want: oneVisitor, says: "!duration"},
		{name: "a named field", line: caddy("SLOW"), flags: "--duration-field=duration --reorder=1h", want: "2:", says: doubt},
	})
}

func TestReplayCountsEachRequestOfAVisitorOnce(t *testing.T) {
	const syslog = "Jan  1 12:00:00 web1 nginx: "
	const visit = `{"EdgeStartTimestamp":"ISO","ClientIP":"192.0.2.1","ClientRequestMethod":"POST","ClientRequestURI":"/login"`
	line := strings.Replace(directLogin, "CLF", "[01/Jan/2026:12:00:00 +0000]", 1)
	after := func(text string) string { return syslog + line + "\n" + syslog + text + "\n" }
	worker := func(own, sub string) string { return visit + "," + own + "}\n" + visit + "," + sub + "}" }
	checkReplays(t, []replayCase{
		{name: "rsyslog", line: after("message repeated 99 times: [ " + line + "]"), want: "1: 100 requests, 90 refused, 1 callers"},
		{name: "cut", line: after("message repeated 99 times: [ " + line[:50] + "]"), want: "2: 1 requests", says: "99 of 100 lines"},
		{name: "without the line", line: after("last message repeated 99 times"), want: "2: 1 requests", says: "99 of 100 lines"},
		{
			name: "endless", line: after("message repeated 99999999999 times: [ " + line + "]"),
			want: "0: 1 requests", says: "more than 1,000,000 times",
		},
		{
			name: "in a user agent", line: syslog + strings.Replace(directLogin, "curl/8", "message repeated 9 times: [", 1) + " [a]",
			want: oneVisitor,
		},
		{name: "WorkerSubrequest", line: worker(`"WorkerSubrequest":false`, `"WorkerSubrequest":true`), want: oneVisitor, says: "!Workers"},
		{
			name: "ClientRequestSource", line: worker(`"ClientRequestSource":"eyeball"`, `"ClientRequestSource":"edgeWorkerFetch"`),
			want: oneVisitor,
		},
		{name: "ParentRayID", line: worker(`"ParentRayID":"00"`, `"ParentRayID":"8a1b2c3d4e5f6a70"`), want: oneVisitor},
		{name: "no sender", line: visit + "}", want: oneVisitor, says: "subrequests of Cloudflare's Workers count as visits"},
	})
}

func TestReplayTakesOnlyAUserForAnAccount(t *testing.T) {
	const traefik = `{"StartUTC":"ISO","RequestMethod":"POST","RequestPath":"/login","ClientHost":"192.0.2.1","ClientUsername":"uNUM",` +
		`"DownstreamStatus":401}`
	limited := "192.0.2.1 - uNUM " + strings.Replace(loggedLogin, "200", "429", 1)
	forbidden := "192.0.2.NUM - ann " + strings.Replace(loggedLogin, "200", "403", 1)
	caddy := func(address, user, status string) string {
		return `{"ts":UNIX,"user_id":"` + user + `","status":` + status +
			`,"request":{"remote_ip":"` + address + `","method":"POST","uri":"/login"}}`
	}
	checkReplays(t, []replayCase{
		{name: "wrong passwords", line: "192.0.2.1 - uNUM " + strings.Replace(loggedLogin, "200", "401", 1), want: oneVisitor},
		{name: "wrong passwords at Traefik", line: traefik, want: oneVisitor},
		{name: "names that a limiter refuses", line: limited, want: "2: 30 requests, 20 refused", says: "pass --refused-names account if"},
		{name: "they are tried", line: limited, flags: "--refused-names=address", want: oneVisitor, says: "!--refused-names"},
		{name: "they are users", line: limited, flags: "--refused-names=account", want: manyVisitors, says: "!--refused-names"},
		{name: "a 401 is no user", line: strings.Replace(limited, " 429", " 401", 1), flags: "--refused-names=account", want: oneVisitor},
		{name: "neither", line: limited, flags: "--refused-names=no", want: "2:", says: "write account or address"},
		{name: "one forbidden name", line: forbidden, want: "2: 30 requests, 0 refused", says: "30 of 30 requests have a name"},
		{
			name: "let in elsewhere", line: `192.0.2.1 - ann CLF "GET / HTTP/1.1" 200 5` + "\n" + forbidden, flags: "--path=/login",
			want: oneVisitor,
		},
		{name: "Caddy forbids a user", line: caddy("192.0.2.NUM", "ann", "403"), want: oneVisitor, says: "!--refused-names"},
		{name: "Caddy is down", line: caddy("192.0.2.1", "uNUM", "503"), want: manyVisitors},
		{name: "an application behind Caddy", line: caddy("192.0.2.1", "uNUM", "401"), want: manyVisitors},
		{
			name: "users that a limiter refuses",
			line: "192.0.2.1 - uNUM " + loggedLogin + "\n192.0.2.1 - uNUM " + strings.Replace(loggedLogin, "200", "429", 1),
			want: "0: 60 requests, 0 refused, 30 callers",
		},
		{name: "a chosen field", line: traefik, flags: "--account-field=ClientUsername", want: manyVisitors},
		{name: "right passwords", line: "192.0.2.1 - uNUM " + loggedLogin, want: manyVisitors},
		{name: "a host after no user", line: "192.0.2.NUM - - example.org " + loggedLogin, flags: "--host=example.org", want: manyVisitors},
		{name: "a short host", line: "192.0.2.NUM - - localhost " + loggedLogin, want: manyVisitors},
		{name: "a host after a user", line: "192.0.2.NUM - ann wNUM.example.org " + loggedLogin, want: oneVisitor},
		{name: "a name with a space", line: "192.0.2.1 - ann NUM " + loggedLogin, want: manyVisitors},
		{
			name: "a user or a host", line: "192.0.2.NUM - example.org " + loggedLogin,
			want: oneVisitor, says: "if that is a host, pass --ignore-accounts",
		},
	})
}

func TestReplayRefundsByTheLoggedStatus(t *testing.T) {
	const own = `{"t":UNIX,"m":"POST","p":"/login","a":"192.0.2.1","code":200}`
	const fields, refunds = "--time-field=t --method-field=m --path-field=p --address-field=a", "window: 1m, refund_on: [200, 4xx]"
	with := func(status string) string { return strings.Replace(directLogin, "200", status, 1) }
	cases := []replayCase{
		{name: "a class", line: with("404"), bucket: refunds, want: noneRefused, says: "login: refunded 30 requests by status"},
		{name: "another status", line: with("302"), bucket: refunds, want: oneVisitor, says: "!refund"},
		{name: "the visitor has left", line: with("499"), bucket: refunds, want: oneVisitor},
		{name: "refused already", line: with("429"), bucket: refunds, want: oneVisitor},
		{name: "a refusal refunds nothing", line: with("302") + "\n" + with("200"), bucket: refunds, want: "1: 60 requests, 41 refused"},
		{name: "all in progress", line: directLogin + " 4.000", bucket: refunds, want: oneVisitor},
		{name: "handler", line: directLogin, bucket: "window: 1m, refund_on: [handler]", want: oneVisitor, says: "what handlers refund"},
		{name: "no status", line: own, bucket: refunds, flags: fields, want: oneVisitor, says: "10 requests whose status is missing"},
		{name: "a named status", line: own, bucket: refunds, flags: fields + " --status-field=code", want: noneRefused},
	}
	for _, kind := range []string{"period: day", "window: 1m, block_for: 1h", "fixed: 1m", "rolling: 1m"} {
		cases = append(cases, replayCase{name: kind, line: directLogin, bucket: kind + ", refund_on: [200]", want: noneRefused})
	}
	for _, line := range []string{
		caddyLogin("10.0.0.9", "", "0.002"), haproxyLogin + `"POST /login HTTP/1.1"`,
		`[ISO] "POST /login HTTP/1.1" 200 - 0 5 9 8 "192.0.2.1" "curl/8" "id" "example.org" "10.0.0.5:80"`,
		`ISO lb 192.0.2.1:4711 10.0.0.5:80 0.1 0.1 0.1 200 200 0 31 "POST http://example.org:80/login HTTP/1.1"`,
		`{"start_time":"ISO","method":"POST","path":"/login","x_forwarded_for":"192.0.2.1","response_code":200}`,
		`{"EdgeStartTimestamp":"ISO","ClientIP":"192.0.2.1","ClientRequestMethod":"POST","ClientRequestURI":"/login",` +
			`"EdgeResponseStatus":200}`,
		`{"timestamp":"ISO","httpRequest":{"remoteIp":"192.0.2.1","requestMethod":"POST","requestUrl":"/login","status":200}}`,
		"#Fields: time c-ip cs-method cs-uri-stem sc-status\nUNIX 192.0.2.1 POST /login 200",
	} {
		cases = append(cases, replayCase{name: line, line: line, bucket: refunds, want: noneRefused})
	}
	checkReplays(t, cases)
}

func TestReplayRefundsWhenARequestEnds(t *testing.T) {
	const refunds, atOnce = "window: 1m, refund_on: [200]", "refunded 30 requests at once"
	cases := []replayCase{{name: "no durations", line: directLogin, bucket: refunds, want: noneRefused, says: atOnce}}
	for _, line := range []string{
		`[ISO] "POST /login HTTP/1.1" 200 - 0 5 MILLIS 8 "192.0.2.1" "curl/8" "id" "example.org" "10.0.0.5:80"`,
		`[ISO] "POST /login HTTP/1.1" 200 - via_upstream - "-" 0 5 MILLIS 8 "192.0.2.1" "x" "id" "example.org" ` +
			`"10.0.0.5:80" in - - - - default`,
		`{"start_time":"ISO","method":"POST","path":"/login","x_forwarded_for":"192.0.2.1","response_code":200,"duration":MILLIS}`,
		directLogin + ` NUM "app@file" "http://10.0.0.5" MILLISms`,
		`{"StartUTC":"ISO","RequestMethod":"POST","RequestPath":"/login","ClientHost":"192.0.2.1","DownstreamStatus":200,` +
			`"Duration":MILLIS000000}`,
		`192.0.2.1:4711 [01/Jan/2026:12:00:00.NUM] web app/one 0/0/1/1/MILLIS 200 5 - - ---- 1/1/0/0/0 0/0 "POST /login HTTP/1.1"`,
		`ISO lb 192.0.2.1:4711 10.0.0.5:80 0.001 SECONDS 0.001 200 200 0 31 "POST http://example.org:80/login HTTP/1.1"`,
		`{"timestamp":"ISO","httpRequest":{"remoteIp":"192.0.2.1","requestMethod":"POST","requestUrl":"/login","status":200,` +
			`"latency":"SECONDSs"}}`,
	} {
		slow, quick := strings.NewReplacer("MILLIS", "4000", "SECONDS", "4.000"), strings.NewReplacer("MILLIS", "9", "SECONDS", "0.009")
		cases = append(cases,
			replayCase{name: "slow " + line, line: slow.Replace(line), bucket: refunds, want: oneVisitor, says: "!at once"},
			replayCase{name: "quick " + line, line: quick.Replace(line), bucket: refunds, want: noneRefused})
	}
	checkReplays(t, cases)
}
