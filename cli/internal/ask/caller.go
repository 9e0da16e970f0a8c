package ask

import (
	"errors"

	"weir/httpfront/adminapi"
	"weir/internal/clientip"
	"weir/policy"
)

// Caller holds the flags that name a caller, of which one must be given.
type Caller struct {
	Account string `help:"Account, with all its credentials." env:"-" placeholder:"ID" group:"Caller:"`
	IP      string `name:"ip" help:"Address of callers without an account, or their network: a /24, or a /48 of IPv6." env:"-" placeholder:"ADDRESS" group:"Caller:"`
	Hash    string `name:"caller" help:"Hash of a caller, from weir top." env:"-" placeholder:"HASH" group:"Caller:"`
}

// validate returns an error unless exactly one flag is given.
func (c *Caller) validate() error {
	given := 0
	for _, value := range []string{c.Account, c.IP, c.Hash} {
		if value != "" {
			given++
		}
	}
	if given != 1 {
		return errors.New("name the caller with one of --account ID, --ip ADDRESS and --caller HASH")
	}
	return nil
}

// label returns the caller as the subject of a sentence.
func (c *Caller) label() string {
	switch {
	case c.Account != "":
		return "Account " + printable(c.Account)
	case clientip.IsNetwork(c.IP):
		return "Network " + printable(c.IP)
	case c.IP != "":
		return "Address " + printable(c.IP)
	}
	return "Caller " + printable(c.Hash)
}

// allKinds returns the built-in credentials.
func allKinds() []string {
	return []string{policy.CredentialSession, policy.CredentialBot, policy.CredentialBearer, policy.CredentialAdminKey}
}

// Credential holds the flags that limit a command to one credential of an account.
type Credential struct {
	Kind        string `name:"credential" help:"Only this credential of the account: session, bot, bearer, admin_api_key or one that the policy declares. All if not given." env:"-" placeholder:"KIND" group:"Caller:"`
	Application string `help:"Only bearer tokens of this application." env:"-" placeholder:"ID" group:"Caller:"`
}

func (c *Credential) validate(caller *Caller) error {
	switch {
	case caller.Account == "" && (c.Kind != "" || c.Application != ""):
		return errors.New("--credential and --application need --account")
	case c.Application != "" && c.Kind != "" && c.Kind != policy.CredentialBearer:
		return errors.New("--application needs --credential bearer")
	}
	return nil
}

// kinds returns the credentials that the flags stand for.
func (c *Credential) kinds() []string {
	switch {
	case c.Application != "":
		return []string{policy.CredentialBearer}
	case c.Kind != "":
		return []string{c.Kind}
	}
	return allKinds()
}

// subject returns what a command with these flags changes, as the subject of a sentence.
func (c *Credential) subject(caller *Caller) string {
	if kinds := c.kinds(); len(kinds) == 1 {
		return caller.label() + " (" + describeCredential(kinds[0], c.Application) + ")"
	}
	return caller.label()
}

// exception returns a line about similar callers that the command does not change, or "".
func (c *Caller) exception() string {
	if c.IP != "" {
		return "This does not cover requests from there with an account\n"
	}
	return ""
}

// paramRef returns the target of a block with --param.
func paramRef(param Param, caller *Caller, credential *Credential) (adminapi.CallerRef, error) {
	if *caller != (Caller{}) || *credential != (Credential{}) {
		return adminapi.CallerRef{}, errors.New("give either --param or a caller")
	}
	return adminapi.CallerRef{Params: policy.Params{param.name: param.value}}, nil
}

// refs returns the callers that the flags stand for: each credential of an account is a caller of
// its own.
func (p *AdminPort) refs(caller *Caller, credential *Credential) ([]adminapi.CallerRef, error) {
	if err := errors.Join(caller.validate(), credential.validate(caller)); err != nil {
		return nil, err
	}
	switch {
	case caller.Hash != "":
		return []adminapi.CallerRef{{Hash: caller.Hash}}, nil
	case caller.IP != "":
		return []adminapi.CallerRef{{Caller: &policy.Caller{IP: caller.IP}}}, nil
	}
	var more adminapi.Routes
	if len(credential.kinds()) > 1 {
		if _, err := p.ask("/v1/routes", nil, &more); err != nil {
			return nil, err
		}
	}
	var all []adminapi.CallerRef
	for _, kind := range append(credential.kinds(), more.Credentials...) {
		all = append(all, adminapi.CallerRef{Caller: &policy.Caller{Account: caller.Account, Credential: &kind, Application: credential.Application}})
	}
	return all, nil
}
