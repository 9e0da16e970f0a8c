package replay

import (
	"cmp"
	"strconv"
	"strings"
)

// readCombined reads the common and the combined log format, with what servers add before and after:
//
//	address ident user [time] "request" status bytes "referer" "agent" "forwarded for"
//
// It also reads Envoy's format, which has the same middle.
func readCombined(p *parser, r *rawEntry, line string) error {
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
	r.setStatus(rest)
	if client == "" || startsWithTimestamp(r.stamp) && !strings.Contains(client, " - ") && envoyStatus.MatchString(rest) {
		return readEnvoy(p, r, rest)
	}
	if p.HeaderPosition != "" {
		r.setPeerAndHeader(client, p.HeaderPosition)
	} else {
		r.setClient(client, p.ForwardedFor)
	}
	r.target, r.mayBeEnd = unescape(r.target), true
	if quotes := strings.Count(rest, `"`); quotes > 4 || quotes == 4 && rest[len(rest)-1] != '"' {
		_, tail := quotedField(rest, 1)
		r.setTail(strings.TrimSpace(tail), p.DurationUnit)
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

// setPeerAndHeader reads "header peer ident user" if the position is first, and otherwise "peer header ident user".
// The header may have any text, so the ident is the last dash. Some formats leave it out.
func (r *rawEntry) setPeerAndHeader(text, position string) {
	addresses, user, ok := strings.CutLast(text, " - ")
	if !ok {
		addresses, user = cutLastWord(text)
	}
	if host, rest, ok := strings.Cut(addresses, " "); ok && isVirtualHost(host) {
		r.host = host
		addresses = rest
	}
	peer, header, _ := strings.Cut(addresses, " ")
	if position == "first" {
		header, peer = cutLastWord(addresses)
	}
	r.address = present(strings.Trim(peer, `"`))
	r.forwarded = present(strings.Trim(header, `" `))
	r.account = unescape(present(r.cutHost(user)))
}

// isVirtualHost reports whether a word names the server, as Apache's %v:%p does. Without a ServerName, that can be a short name
// or an address. No client connects from the port 80 or 443.
func isVirtualHost(word string) bool {
	name, port, _ := strings.Cut(word, ":")
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return isHost(word)
	}
	return port == "80" || port == "443" || !isAddressList(name)
}

// setClient reads "address ident user".
func (r *rawEntry) setClient(text string, trustsHeader bool) {
	address, user, ok := strings.Cut(text, " - ")
	if !ok {
		address, user, _ = strings.Cut(text, " ")
		ident, name, _ := strings.Cut(user, " ")
		if user = name; isHost(ident) {
			r.host = ident
		}
		r.hasTwoAddresses = isAddressList(strings.TrimSuffix(ident, ",")) && ident != address
	}
	if !isDotted(address) && strings.ContainsAny(address, ` "(`) {
		address = r.pickAddress(address, trustsHeader)
	}
	if strings.HasPrefix(user, "[") { // ingress-nginx before 0.26: peer - [client] - user
		if client, name, ok := strings.Cut(user[1:], "] - "); ok {
			address, user = cmp.Or(present(client), address), name
		}
	}
	r.address, r.account = present(address), unescape(present(r.cutHost(user)))
}

// cutHost returns the user without the fields that some formats put after it, and notes a virtual host.
func (r *rawEntry) cutHost(user string) string {
	space := strings.LastIndexByte(user, ' ')
	if space < 0 {
		return user
	}
	if last := user[space+1:]; isHost(last) {
		r.host = last
		user = user[:space]
	}
	if first, _, _ := strings.Cut(user, " "); present(first) == "" {
		return ""
	}
	return user
}

// pickAddress finds the client among several words, and notes a virtual host. A list or a quoted address is X-Forwarded-For, and
// wins over the peer. A labelled header is used only with --forwarded-for. Apache's unquoted header looks like the peer unless a
// visitor makes it a list, so such lines are ambiguous.
func (r *rawEntry) pickAddress(text string, trustsHeader bool) string {
	var list, peer, last string
	isPlainList := false
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, ", ", ",")) {
		if header, ok := labelledHeader(cutName(word)); ok {
			r.forwarded = header
			continue
		}
		switch last = strings.Trim(word, `"`); {
		case isHost(last):
			r.host = last
		case isVirtualHost(word), !isAddressList(last):
		case last != word || strings.Contains(last, ","):
			list = strings.ReplaceAll(last, ",", ", ")
			r.hasHeader = true
			isPlainList = last == word
		default:
			if peer != "" && peer != last {
				r.hasTwoAddresses = true
			}
			peer = last
		}
	}
	if isPlainList && !trustsHeader && peer != "" && peer != lastOf(list) {
		r.hasTwoAddresses = true
	}
	return cmp.Or(list, peer, last)
}

// quotedField returns the quoted field with index n and the text after it, or nothing.
func quotedField(text string, n int) (field, rest string) {
	for range 2*n + 2 {
		end := indexQuote(text)
		if end < 0 {
			return "", ""
		}
		field, text = text[:end], text[end+1:]
	}
	return field, text
}

// indexQuote returns the index of the first quote that no backslash escapes, or -1.
func indexQuote(text string) int {
	for from := 0; ; {
		i := strings.IndexByte(text[from:], '"')
		if i < 0 {
			return -1
		}
		before := text[from : from+i]
		if backslashes := len(before) - len(strings.TrimRight(before, `\`)); backslashes%2 == 0 {
			return from + i
		}
		from += i + 1
	}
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
