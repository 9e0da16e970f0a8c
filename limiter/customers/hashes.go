package customers

// Logs, the history and the refusal log name a customer by a keyed hash, because the value of a param may be a secret.

import (
	"net/netip"

	"weir/internal/fair"
	"weir/policy"
)

// Caller returns the hash by which operators see a caller.
func (sv *Service) Caller(c *policy.Caller) (uint64, error) {
	return sv.engine.Policy().Caller(sv.engine.Keys, c)
}

// Subnet returns the hash by which operators block the /24 of an IPv4 address, or the /48 of an IPv6 address.
func (sv *Service) Subnet(addr netip.Addr) uint64 { return sv.engine.Keys.Subnet(addr) }

// Owner returns the hash of an account or an address, for [Service.Refusals].
func (sv *Service) Owner(c *policy.Caller) uint64 {
	return sv.engine.Policy().AccountHash(sv.engine.Keys, c)
}

// Value returns the hash of a param or a descriptor's entry, for a [Search]. For the key of a check, name is empty.
func (sv *Service) Value(name, value string) uint64 {
	return sv.engine.Keys.Values(policy.Entry{Key: name, Value: value})
}

// SubjectHash returns the hash of an account or a param.
func (sv *Service) SubjectHash(s Subject) uint64 {
	if s.Param == "" {
		return sv.Owner(&policy.Caller{Account: s.Value})
	}
	return sv.Value(s.Param, s.Value)
}

// CallerOf returns the caller with a hash, if its account has a name or an override. It searches all names and overrides.
func (sv *Service) CallerOf(hash uint64) (_ policy.Caller, known bool) {
	p := sv.engine.Policy()
	n := 0
	credentials := []string{policy.CredentialSession, policy.CredentialBot, policy.CredentialBearer, policy.CredentialAdminKey}
	credentials = append(credentials, p.AllCredentials()...)
	var c policy.Caller
	matches := func(account, application string) bool {
		n++
		fair.Yield(n)
		for i := 0; account != "" && i < len(credentials); i++ {
			c = policy.Caller{Account: account, Credential: &credentials[i], Application: application}
			if caller, _ := p.Caller(sv.engine.Keys, &c); caller == hash {
				return true
			}
		}
		return false
	}
	for s := range sv.engine.Overrides.After(Subject{}, sv.engine.Now().UnixNano()) {
		if s.Param != "" { // Accounts come first, so none is left.
			break
		}
		if matches(s.Value, "") {
			return c, true
		}
	}
	for periods := range sv.engine.Names.All() {
		key := periods[0].Fields().Key
		if matches(key.Value("account"), key.Value("application")) {
			return c, true
		}
	}
	return policy.Caller{}, false
}
