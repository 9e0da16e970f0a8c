package clientip

import "strings"

// FromList returns the client's entry in X-Forwarded-For or Forwarded. Each trusted proxy appends one entry, so that is the entry
// trustedHops from the end. FromList returns "" if the list has too few entries.
func FromList(list string, trustedHops int) string {
	var entry string
	for range trustedHops {
		list, entry = cutLast(list, ',')
	}
	if strings.Contains(entry, "=") {
		return forwardedFor(entry)
	}
	return entry
}

// forwardedFor returns the parameter "for" of an element of the Forwarded header (RFC 7239). If there
// are two, the client may have forged one, and forwardedFor returns "".
func forwardedFor(element string) (address string) {
	found := false
	for element != "" {
		var pair string
		element, pair = cutLast(element, ';')
		if name, value, _ := strings.Cut(pair, "="); strings.EqualFold(name, "for") {
			if found {
				return ""
			}
			address, found = value, true
		}
	}
	return strings.ReplaceAll(strings.Trim(address, `"`), `\`, "")
}

// cutLast cuts a list at its last separator outside quotes. It reads from the right, so that a quote
// that the client leaves open cannot swallow what proxies append.
func cutLast(list string, separator byte) (rest, last string) {
	quoted := false
	for i := len(list) - 1; i >= 0; i-- {
		switch {
		case list[i] == '"':
			quoted = !quoted || strings.HasSuffix(list[:i], `\`)
		case list[i] == separator && !quoted:
			return list[:i], strings.TrimSpace(list[i+1:])
		}
	}
	if quoted {
		return "", ""
	}
	return "", strings.TrimSpace(list)
}
