package replay

import (
	"encoding/hex"
	"strings"
	"time"
)

// readHAProxy reads the formats of HAProxy's options httplog and httpslog:
//
//	client:port [arrival] frontend backend/server timers status … {request headers} {response headers} "request" …
func readHAProxy(_ *parser, r *rawEntry, line string) error {
	head, request, quoted := strings.Cut(line, ` "`)
	head, captures, _ := strings.Cut(head, " {")
	bracket := strings.LastIndex(head, " [")
	if bracket < 0 {
		return errFormat
	}
	stamp, rest, _ := strings.Cut(head[bracket+2:], "] ")
	words := strings.SplitN(rest, " ", 4)
	if len(words) < 4 || strings.Count(words[2], "/") != 4 {
		return errFormat
	}
	if !quoted {
		return errCut
	}
	r.stamp, r.address = stamp, withoutPort(head[strings.LastIndexByte(head[:bracket], ' ')+1:bracket])
	request, _, _ = strings.Cut(request, `"`) // syslog cuts off the end of a long one
	r.setRequest(request)
	r.setStatus(words[3])
	r.form = withoutPeer
	r.isArrival = true
	r.setDuration(words[2][strings.LastIndexByte(words[2], '/')+1:], time.Millisecond)
	r.target = unescapeHAProxy(r.target)

	captures, _, _ = strings.Cut(captures, "}")
	for header := range strings.SplitSeq(captures, "|") { // the line does not name them
		if r.forwarded == "" && isAddressList(header) && !hasPort(header) {
			r.forwarded = header
		} else if r.host == "" && isHost(header) {
			r.host = header
		}
	}
	return nil
}

// unescapeHAProxy decodes escapes such as #22.
func unescapeHAProxy(text string) string {
	if !strings.Contains(text, "#") {
		return text
	}
	var plain []byte
	for i := 0; i < len(text); i++ {
		if text[i] == '#' && i+2 < len(text) {
			if longer, err := hex.AppendDecode(plain, []byte(text[i+1:i+3])); err == nil {
				plain, i = longer, i+2
				continue
			}
		}
		plain = append(plain, text[i])
	}
	return string(plain)
}
