package model

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// key is a request's value for each part of a bucket's key, and for the placeholders in its name. Other parts are empty.
type key struct {
	account, credential, application string
	networks                         string // one for each part that counts addresses
	email, route                     string
	params                           string // as in "org=acme model=large "
	unfilled                         int    // placeholders that the route's path lacks; they equal no value
}

// keyOf returns the key of a request in a bucket, or else the field that the request lacks.
func keyOf(b *Bucket, r *Request) (k key, missing string) {
	for _, part := range b.Key {
		if missing := k.add(part, b, r); missing != "" {
			return key{}, missing
		}
	}
	filled := b.placeholdersIn(r)
	k.unfilled = len(b.placeholders()) - len(filled)
	for _, part := range filled {
		if slices.Contains(b.Key, part) {
			continue
		}
		if missing := k.add(part, b, r); missing != "" {
			return key{}, missing
		}
	}
	return k, ""
}

// add gives the key the value of one part, or returns the field that the request lacks.
func (k *key) add(part string, b *Bucket, r *Request) (missing string) {
	c := r.Caller
	var value string
	field := part
	switch part {
	case "caller", "anonymous":
		k.addCaller(c)
		value = cmp.Or(c.Account, c.IP)
	case "account":
		k.account = c.Account
		value, field = c.Account, "caller.account"
	case "application":
		k.application = c.Application
		value, field = c.Application, "caller.application"
	case "ip", "ip64", "subnet":
		k.networks += networkOf(c.IP, part) + " "
		value, field = c.IP, "caller.ip"
	case "email":
		k.email = mailbox(r.Email, b.Optional)
		value = k.email
	case "route":
		k.route = r.Route
		value = r.Route
	default:
		name := strings.TrimPrefix(part, "params.")
		value = r.Params[name]
		k.params += name + "=" + value + " "
	}
	if value == "" {
		return field
	}
	return ""
}

// addCaller adds an account with its credential, or else the address.
func (k *key) addCaller(c Caller) {
	if c.Account == "" {
		k.networks += networkOf(c.IP, "ip64") + " "
		return
	}
	k.account = c.Account
	k.credential = cmp.Or(c.Credential, "session")
	if c.Credential == "bearer" {
		k.application = cmp.Or(c.Application, "unknown")
	}
}

// addressOf returns the IPv4 address of a visitor that is mapped to IPv6 or behind a translator, and any other as it is.
func addressOf(text string) netip.Addr {
	addr, _ := netip.ParseAddr(text) // an operator's question may have none
	if netip.MustParsePrefix("64:ff9b::/96").Contains(addr) {
		addr, _ = netip.AddrFromSlice(addr.AsSlice()[12:])
	}
	return addr.Unmap()
}

// networkOf returns as much of an address as a part counts by.
func networkOf(address, part string) string {
	addr := addressOf(address)
	bits := map[string]int{"ip": 128, "ip64": 64, "subnet": 48}
	if addr.Is4() {
		bits = map[string]int{"ip": 32, "ip64": 32, "subnet": 24}
	}
	return netip.PrefixFrom(addr, bits[part]).Masked().String()
}

// mailbox returns one spelling of an ASCII address. An optional bucket skips other text.
func mailbox(email string, isOptional bool) string {
	if isOptional && !strings.Contains(email, "@") {
		return ""
	}
	return strings.ToLower(strings.TrimSpace(email))
}

// placeholders returns the params in the bucket's name, as parts of a key.
func (b *Bucket) placeholders() (parts []string) {
	for _, name := range strings.Split(b.Name, "::")[1:] {
		parts = append(parts, "params."+name)
	}
	return parts
}

// placeholdersIn returns the placeholders that a request fills: those in the path of its route, or all if it names buckets.
func (b *Bucket) placeholdersIn(r *Request) []string {
	return slices.DeleteFunc(b.placeholders(), func(part string) bool {
		inPath := slices.Contains(strings.Split(r.Route, "/"), ":"+strings.TrimPrefix(part, "params."))
		return r.Route != "" && !inPath
	})
}

// FillsPlaceholders reports whether the request names its buckets, or has a route with all placeholders of this one.
func (b *Bucket) FillsPlaceholders(r *Request) bool {
	return len(b.placeholdersIn(r)) == len(b.placeholders())
}

// Parts returns the parts of the key, and then the placeholders.
func (b *Bucket) Parts() []string { return slices.Concat(b.Key, b.placeholders()) }

// lackedPlaceholder returns a placeholder that the request must fill and does not, or "". No bucket is optional in that.
func (b *Bucket) lackedPlaceholder(r *Request) string {
	for _, part := range b.placeholdersIn(r) {
		if r.Params[strings.TrimPrefix(part, "params.")] == "" {
			return part
		}
	}
	return ""
}

// contains reports whether the subject of an override is in the key.
func (k key) contains(s Subject) bool {
	if s.Param == "" {
		return k.account == s.Value
	}
	return slices.Contains(strings.Fields(k.params), s.Param+"="+s.Value)
}

// isAnonymousCaller reports whether the bucket counts by caller, and this one has no account.
func (k key) isAnonymousCaller(b *Bucket) bool { return b.keyHas("caller") && k.account == "" }

// readable returns the key as lists and notices show it: without addresses.
func (k key) readable(b *Bucket) map[string]string {
	parts := make(map[string]string)
	if k.isAnonymousCaller(b) {
		return parts
	}
	named := map[string]string{"account": k.account, "credential": k.credential, "application": k.application, "route": k.route}
	for name, value := range named {
		if value != "" {
			parts[name] = value
		}
	}
	for param := range strings.FieldsSeq(k.params) {
		name, value, _ := strings.Cut(param, "=")
		parts[name] = value
	}
	return parts
}
