package policy

import (
	"cmp"
	"net/netip"

	"weir/internal/clientip"
)

// parseIP parses an address. All spellings of one address give the same result.
func parseIP(text string) (addr netip.Addr, ok bool) { return clientip.Parse(text) }

// network returns the first address of the network that contains addr. The prefix has bits4 bits for IPv4, and bits6 for IPv6.
func network(addr netip.Addr, bits4, bits6 int) netip.Addr {
	bits := bits6
	if addr.Is4() {
		bits = bits4
	}
	prefix, _ := addr.Prefix(bits) // Prefix cannot fail with valid lengths.
	return prefix.Addr()
}

// appendCaller appends the caller's identity to a key. That is the account and its kind of credential, and for a bearer token
// also the application. Without an account it is the IPv4 address, or the prefix of the IPv6 address.
func (c *Caller) appendCaller(key []byte, addr netip.Addr, ipv6Prefix int) []byte {
	if c.Account == "" {
		key = appendPart(key, "address")
		return appendPart(key, network(addr, 32, cmp.Or(ipv6Prefix, 64)).AsSlice())
	}
	credential := c.credential()
	key = appendPart(key, "account")
	key = appendPart(key, credential)
	key = appendPart(key, c.Account)
	if credential == CredentialBearer {
		key = appendPart(key, cmp.Or(c.Application, "unknown"))
	}
	return key
}

// AccountHash returns the hash of a caller's account, whatever the credential is. Without an account, it returns the hash of the
// address, like [Policy.Caller].
func (p *Policy) AccountHash(k Keys, c *Caller) uint64 {
	if c.Account != "" {
		return k.hashSubject(appendPart(appendPart(nil, "account"), c.Account))
	}
	addr, _ := parseIP(c.IP)
	return k.hashSubject(c.appendCaller(nil, addr, p.ClientIP.IPv6Prefix))
}

// Caller returns the hash of a caller, as in [Plan.Caller]. An error is of type *FieldError.
func (p *Policy) Caller(k Keys, c *Caller) (uint64, error) {
	if err := c.validate(p.AllCredentials()); err != nil {
		return 0, err
	}
	addr, usable := parseIP(c.IP)
	if c.Account == "" && !usable {
		return 0, c.unnamedError()
	}
	return k.hashSubject(c.appendCaller(nil, addr, p.ClientIP.IPv6Prefix)), nil
}

// GroupHash returns the hash under which operators can block a group that includes the caller, or 0 if there is no such group. For an
// address, the group is its network. For a bearer token, it is all tokens of the account, which a token without an application stands
// for.
func (k Keys) GroupHash(c *Caller) uint64 {
	if c.Account == "" {
		if addr, ok := parseIP(c.IP); ok {
			return k.Subnet(addr)
		}
		return 0
	}
	if c.credential() != CredentialBearer {
		return 0
	}
	all := Caller{Account: c.Account, Credential: c.Credential}
	return k.hashSubject(all.appendCaller(make([]byte, 0, 512), netip.Addr{}, 0))
}

// Subnet returns the hash by which operators block the network of an address. It is the network of [KeySubnet].
func (k Keys) Subnet(addr netip.Addr) uint64 {
	return k.hashSubject(KeySubnet.appendAddress(make([]byte, 0, 32), clientip.Unmap(addr)))
}

// unnamedError returns the error for a caller that has neither an account nor a usable address.
func (c *Caller) unnamedError() error {
	if _, err := netip.ParsePrefix(c.IP); err == nil {
		return fieldErrorf("caller", "give one address, not a network")
	}
	return fieldErrorf("caller", "give an account or an IP address")
}
