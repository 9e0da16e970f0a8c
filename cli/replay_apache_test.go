package cli

import (
	"fmt"
	"strings"
	"testing"
)

// loginAt returns a line in the combined format, with the text before its ident, its second, and the fields after the user agent.
func loginAt(client string, second int, tail string) string {
	return fmt.Sprintf(`%s - - [01/Jan/2026:12:00:%02d +0000] "POST /login HTTP/1.1" 200 5 "-" "curl/8"%s`+"\n", client, second, tail)
}

func repeatLines(n int, line func(i int) string) string {
	var log strings.Builder
	for i := range n {
		log.WriteString(line(i))
	}
	return log.String()
}

func TestReplayKnowsThatApacheLogsTheArrival(t *testing.T) {
	const visitor, window, asks = "192.0.2.1", "window: 10s", "pass --logged-time arrival if"
	const burst, spread = "1: 20 requests, 10 refused", "0: 20 requests, 0 refused"
	// atOnce has 20 requests that arrive together, and are served one after the other.
	atOnce := func(format string, perSecond int) string {
		return repeatLines(20, func(i int) string { return loginAt(visitor, 0, fmt.Sprintf(format, 2*i*perSecond)) })
	}
	// ends has the same requests, logged when they end.
	ends := func(format string) string {
		return repeatLines(20, func(i int) string { return loginAt(visitor, 2*i, fmt.Sprintf(format, 2000*i)) })
	}
	stall := repeatLines(20, func(i int) string { return loginAt(visitor, 40, fmt.Sprintf(" %dms", 40_000-2000*i)) })
	overtaken := repeatLines(10, func(i int) string { return loginAt(visitor, 5*i+3, " 9ms") + loginAt(visitor, 5*i, " 4000ms") })
	quick := repeatLines(20, func(i int) string { return loginAt(visitor, 2*i, " 900ms") })
	checkReplays(t, []replayCase{
		{name: "microseconds", line: atOnce(" %dus", 1e6), bucket: window, want: burst},
		{name: "milliseconds", line: atOnce(" %d ms", 1000), bucket: window, want: burst},
		{name: "seconds", line: atOnce(" rt=%ds", 1), bucket: window, want: burst},
		{name: "said", line: atOnce(" %dus", 1e6), bucket: window, flags: "--logged-time=arrival", want: burst, says: "!" + asks},
		{name: "confirmed by the order", line: overtaken, bucket: window, want: spread, says: "!" + asks},
		{name: "quick requests", line: quick, bucket: window, want: spread, says: "!" + asks},
		{name: "morgan", line: ends(" %d.000 ms"), bucket: window, want: burst, says: "!" + asks},
		{name: "ends", line: ends(" %dms"), bucket: window, want: "2:", says: asks},
		{name: "ends, said", line: ends(" %dms"), bucket: window, flags: "--logged-time=end", want: burst, says: "!" + asks},
		{name: "ends after a stall", line: stall, bucket: window, want: "2:", says: asks},
		{name: "ends after a stall, said", line: stall, bucket: window, flags: "--logged-time=end", want: spread},
		{name: "no such time", line: quick, flags: "--logged-time=start", want: "2:", says: "write arrival or end"},
	})
}

func TestReplayAsksWhichOfTwoAddressesIsTheHeader(t *testing.T) {
	const first, last, trusted = "--header-position=first", "--header-position=last", " --forwarded-for"
	const guesser, asks = "1: 30 requests, 16 refused, 1 callers", "pass --header-position first if"
	// log has a login in each second. In the client, NUM counts.
	log := func(client string) string {
		return repeatLines(30, func(i int) string { return loginAt(strings.ReplaceAll(client, "NUM", fmt.Sprint(i+1)), i, "") })
	}
	withoutIdent := strings.ReplaceAll(log("10.0.0.NUM 192.0.2.1"), " - - ", " - ")
	checkReplays(t, []replayCase{
		{name: "header first", line: log("192.0.2.1 10.0.0.NUM"), want: "2:", says: asks},
		{name: "header first, trusted", line: log("192.0.2.1 10.0.0.NUM"), flags: trusted, want: "2:", says: asks},
		{name: "header first, said", line: log("192.0.2.1 10.0.0.NUM"), flags: first + trusted, want: guesser},
		{name: "not trusted", line: log("192.0.2.1 10.0.0.NUM"), flags: first, want: manyVisitors, says: "pass --forwarded-for"},
		{name: "header last", line: log("10.0.0.NUM 192.0.2.1"), want: "2:", says: asks},
		{name: "header last, said", line: log("example.org:80 10.0.0.NUM 192.0.2.1"), flags: last + trusted, want: guesser},
		{name: "a server without a name", line: log("127.0.1.1:80 192.0.2.1"), want: guesser, says: "!" + asks},
		{name: "such a server, and the header", line: log("127.0.1.1:443 10.0.0.NUM 192.0.2.1"), flags: last + trusted, want: guesser},
		{name: "a short name, and the header", line: log("web:8080 192.0.2.1 10.0.0.NUM"), flags: first + trusted, want: guesser},
		{name: "a header with a port", line: log("192.0.2.1:4711 10.0.0.NUM"), want: "2:", says: asks},
		{name: "a header with a port, said", line: log("192.0.2.1:4711 10.0.0.NUM"), flags: first + trusted, want: guesser},
		{name: "forged", line: log("192.0.2.1 203.0.113.NUM"), want: "2:", says: asks},
		{name: "forged, said", line: log("192.0.2.1 203.0.113.NUM"), flags: last, want: guesser},
		{name: "a forged list", line: log("10.0.0.1, 203.0.113.NUM 192.0.2.1"), want: "2:", says: asks},
		{name: "a forged list, said", line: log("10.0.0.1, 203.0.113.NUM 192.0.2.1"), flags: first, want: guesser},
		{name: "a forged user", line: log("203.0.113.NUM - annNUM 192.0.2.1"), flags: first, want: guesser},
		{name: "in place of the ident", line: withoutIdent, want: "2:", says: asks},
		{name: "in place of the ident, said", line: withoutIdent, flags: last + trusted, want: guesser},
		{name: "a trusted list", line: log("203.0.113.NUM, 192.0.2.1 10.0.0.NUM"), flags: trusted, want: guesser},
		{name: "no header", line: log("- 192.0.2.1"), want: guesser, says: "!" + asks},
		{name: "no header, said", line: log("192.0.2.1 -"), flags: last, want: guesser},
		{name: "the same twice", line: log("192.0.2.1 192.0.2.1"), want: guesser, says: "!" + asks},
		{name: "no such position", line: log("::1"), flags: "--header-position=2", want: "2:", says: "write first or last"},
	})
}

func TestReplayReadsApachesJSON(t *testing.T) {
	const flags = "--time-field time --method-field method --path-field request --address-field remoteIP"
	const line = `{"time":"CLF", "remoteIP":"192.0.2.1", "request":"/login", "method":"POST", "us":NUM000000, "user":"USER"}`
	as := func(user string) string { return strings.Replace(line, "USER", user, 1) }
	const byUser, timed = flags + " --account-field user", flags + " --duration-field us=us"
	const oneUser = "1: 60 requests, 50 refused, 1 callers"
	checkReplays(t, []replayCase{
		{name: "proposed flags", line: line, want: "2:", says: flags},
		{name: "with them", line: line, flags: flags, want: oneVisitor},
		{name: "with a duration", line: line, flags: timed, bucket: "window: 10s", want: "1: 30 requests, 18 refused"},
		{name: "escapes", line: as(`\xc3\xa4\x22`) + "\n" + as(`ä\"`), flags: byUser, want: oneUser},
		{name: "an escaped backslash", line: as(`\\x41`) + "\n" + as(`\u005cx41`), flags: byUser, want: oneUser},
	})
}
