package replay

import (
	"cmp"
	"strings"
	"time"
)

// setTail reads the fields after the user agent in the combined format. unit is that of --duration-unit, or 0.
func (r *rawEntry) setTail(tail string, unit time.Duration) {
	if isTraefiks(tail) { // Traefik logs the arrival, and X-Forwarded-For in place of the peer.
		r.mayBeEnd, r.isArrival = false, true
		r.setDuration(tail[strings.LastIndexByte(tail, ' ')+1:], 0)
		r.form = withoutPeer
		r.hasHeader = true
		r.needsHop = strings.Contains(r.address, ",")
		return
	}
	if r.forwarded == "" {
		r.forwarded = unlabelledHeader(tail)
	}
	first, _ := quotedField(tail, 0)
	// weir's manual asks for the header in the first quoted field, so no later field replaces it.
	isQuoted := r.forwarded != "" && r.forwarded == first
	for tail != "" {
		var word string
		word, tail = cutWord(tail)
		name, value := cutName(word)
		if header, ok := labelledHeader(name, value); ok {
			if !isQuoted {
				r.forwarded = header
			}
			continue
		}
		if r.mayBeEnd && (name == "" || name == "rt" || name == "request_time") {
			r.setTailDuration(value, tail, unit)
			r.unitAssumed = r.unitAssumed && name == "" // A named duration is nginx's, which is in seconds.
		}
		if r.host == "" && (name == "" || name == "host") && isHost(value) {
			r.host = value
		}
	}
}

// isTraefiks reports whether a tail is like this one: 7 "router" "server" 20ms.
func isTraefiks(tail string) bool {
	start, ok := strings.CutSuffix(tail, "ms")
	return ok && strings.Contains(start, `" "`) && isDigit(start[0]) && isDigit(start[len(start)-1])
}

// setTailDuration reads a word that may be a duration. Its unit may be the first word of the rest, as in morgan's 154.507 ms.
func (r *rawEntry) setTailDuration(word, rest string, unit time.Duration) {
	if word == "" || !isDigit(word[0]) {
		return
	}
	next, _, _ := strings.Cut(rest, " ")
	next = strings.TrimSuffix(next, `"`)
	dot := strings.IndexByte(word, '.')
	switch {
	case hasUnit(word): // Apache writes only whole numbers, and morgan has decimals
		r.mayBeArrival = r.setDuration(word, 0) && dot < 0
	case hasUnit(next) && units[next] != 0:
		r.mayBeArrival = r.setDuration(word, units[next]) && dot < 0
	case dot > 0 && dot == len(word)-4: // nginx writes seconds with three decimals
		r.unitAssumed = r.setDuration(word, cmp.Or(unit, time.Second)) && unit == 0
	}
}

// cutName cuts a word at its equals sign, if it has one, and removes the quotes of the value.
func cutName(word string) (name, value string) {
	if i := strings.IndexByte(word, '='); i >= 0 {
		name, word = word[:i], word[i+1:]
	}
	return name, strings.Trim(word, `"`)
}

// cutWord cuts text at the first space that follows no comma, so that a list stays whole.
func cutWord(text string) (word, rest string) {
	for i := 1; i < len(text); i++ {
		if text[i] == ' ' && text[i-1] != ',' {
			return text[:i], strings.TrimLeft(text[i:], " ")
		}
	}
	return text, ""
}

// unlabelledHeader returns X-Forwarded-For if it is the first quoted field, or the last field.
func unlabelledHeader(tail string) string {
	first, _ := quotedField(tail, 0)
	if first == "-" || isAddressList(first) {
		return present(first)
	}
	last, isQuoted := strings.CutSuffix(tail, `"`)
	last = last[strings.LastIndexByte(last, '"')+1:]
	for rest := last; !isQuoted && rest != ""; {
		last, rest = cutWord(rest)
	}
	if isAddressList(last) && !hasPort(last) { // An address with a port is that of an upstream.
		return strings.TrimSpace(last)
	}
	return ""
}

// labelledHeader returns X-Forwarded-For if a word has it under its name, as in xff=192.0.2.1, or in parentheses.
// The header is empty if the request had none.
func labelledHeader(name, value string) (header string, ok bool) {
	switch {
	case name != "":
		return present(value), isHeaderName(name) && (value == "-" || isAddressList(value))
	case strings.HasPrefix(value, "(") && strings.HasSuffix(value, ")"):
		header = value[1 : len(value)-1]
		return present(header), header == "-" || isAddressList(header) && !hasPort(header)
	}
	return "", false
}

func isHeaderName(name string) bool {
	if len(name) < len("forwardedfor") {
		return strings.EqualFold(name, "xff")
	}
	name = strings.ToLower(name)
	return strings.Contains(name, "forwarded") && strings.HasSuffix(name, "for")
}
