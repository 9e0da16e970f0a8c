package replay

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// readCombined reads the common and the combined log format, with what servers add before and after:
//
//	address ident user [time] "request" status bytes "referer" "agent" "forwarded for"
//
// It also reads Envoy's format, which has the same middle.
func readCombined(_ *parser, r *record, line string) error {
	head, rest, ok := strings.Cut(line, `] "`)
	bracket := strings.LastIndexByte(head, '[')
	if !ok || bracket < 0 {
		return errFormat
	}
	client := strings.TrimSpace(head[:bracket])
	request, rest, ok := cutRequest(rest)
	if !ok {
		return whyNoRequest(head[bracket+1:])
	}
	r.stamp = head[bracket+1:]
	r.setRequest(request)
	if client == "" || startsWithTimestamp(r.stamp) && !strings.Contains(client, " - ") && envoyStatus.MatchString(rest) {
		return readEnvoy(r, rest)
	}
	r.setClient(client)
	r.target, r.mayBeEnd = unescape(r.target), true
	if quotes := strings.Count(rest, `"`); quotes > 4 || quotes == 4 && rest[len(rest)-1] != '"' {
		_, tail := quotedField(rest, 1)
		r.setTail(strings.TrimSpace(tail))
	}
	return nil
}

// whyNoRequest returns the error for a line that has no whole request after this text in brackets.
func whyNoRequest(bracketed string) error {
	if _, isTime := parseTime(bracketed); isTime {
		return errCut
	}
	return errFormat
}

// cutRequest cuts text at the quote before the status. Not all servers escape other quotes.
func cutRequest(text string) (request, rest string, ok bool) {
	for rest = text; ; {
		if _, rest, ok = strings.Cut(rest, `" `); rest == "" {
			return "", "", false
		}
		if c := rest[0]; c == '-' || '0' <= c && c <= '9' {
			return text[:len(text)-len(rest)-2], rest, ok
		}
	}
}

// setClient reads "address ident user".
func (r *record) setClient(text string) {
	address, user, ok := strings.Cut(text, " - ")
	if !ok {
		address, user, _ = strings.Cut(text, " ")
		ident, name, _ := strings.Cut(user, " ")
		if user = name; isHost(ident) {
			r.host = ident
		}
	}
	if strings.ContainsAny(address, ` "`) {
		address = r.pickAddress(address)
	}
	if strings.HasPrefix(user, "[") { // ingress-nginx before 0.26: peer - [client] - user
		if client, name, ok := strings.Cut(user[1:], "] - "); ok {
			address, user = cmp.Or(present(client), address), name
		}
	}
	r.address, r.account = present(address), unescape(present(user))
}

// pickAddress finds the client among several words, and notes a virtual host. A list or a quoted address is
// X-Forwarded-For, and wins over the peer.
func (r *record) pickAddress(text string) string {
	var list, peer, last string
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, ", ", ",")) {
		switch last = strings.Trim(word, `"`); {
		case isHost(last):
			r.host = last
		case !isAddressList(last):
		case last != word || strings.Contains(last, ","):
			list = strings.ReplaceAll(last, ",", ", ")
		default:
			peer = last
		}
	}
	return cmp.Or(list, peer, last)
}

// setTail reads the fields after the user agent.
func (r *record) setTail(tail string) {
	first, _ := quotedField(tail, 0)
	if r.forwarded = present(first); first != "-" && !isAddressList(first) {
		last := strings.TrimSuffix(tail, `"`)
		if last = last[strings.LastIndexByte(last, '"')+1:]; isAddressList(last) && !hasPort(last) { // an upstream has one
			r.forwarded = last
		}
	}
	if strings.HasSuffix(tail, "ms") && strings.Contains(tail, `" "`) { // Traefik logs the arrival
		r.mayBeEnd = false
		return
	}
	for word := range strings.FieldsSeq(tail) {
		name, value, named := strings.Cut(word, "=")
		if !named {
			name, value = "", word
		}
		switch value = strings.Trim(value, `"`); name {
		case "", "rt", "request_time": // nginx writes seconds with three decimals
			if dot := strings.IndexByte(value, '.'); r.mayBeEnd && dot > 0 && dot == len(value)-4 {
				if d, ok := parseDuration(value, time.Second); ok {
					r.duration, r.mayBeEnd = d, false
				}
			}
		}
		if r.host == "" && (name == "" || name == "host") && isHost(value) {
			r.host = value
		}
	}
}

// quotedField returns the quoted field with index n and the text after it, or nothing.
func quotedField(text string, n int) (field, rest string) {
	for i, start, quotes := 0, 0, 0; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			if quotes == 2*n+1 {
				return text[start:i], text[i+1:]
			}
			start, quotes = i+1, quotes+1
		}
	}
	return "", ""
}

// unescape decodes the escapes of nginx and Apache, such as \x22 and \".
func unescape(text string) string {
	if strings.Contains(text, `\`) {
		if plain, err := strconv.Unquote(`"` + text + `"`); err == nil {
			return plain
		}
	}
	return text
}
