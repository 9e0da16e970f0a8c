package ask

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"weir/httpfront/adminapi"
	"weir/internal/records/override"
)

// Author holds the flag that names the author of a change.
type Author struct {
	By string `help:"Your name, unless the token has one; your login name if not given." env:"-" placeholder:"NAME"`
}

// sign returns the path with the query, to which it adds the author. query may be nil.
func (a *Author) sign(path string, query url.Values) string {
	if query == nil {
		query = make(url.Values)
	}
	query.Set("by", cmp.Or(a.By, loginName()))
	return path + "?" + query.Encode()
}

// Param is the value of a flag --param that can be given once.
type Param struct{ name, value string }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Param) UnmarshalText(text []byte) error {
	if p.name != "" {
		return errors.New("give it once; a customer is one value of one param")
	}
	p.name, p.value, _ = strings.Cut(string(text), "=")
	if p.name = strings.TrimPrefix(p.name, "params."); p.name == "" || p.value == "" {
		return errors.New("write a name and a value, as in org=acme")
	}
	return nil
}

func (p Param) subject() override.Subject { return override.Subject{Param: p.name, Value: p.value} }

// text returns the value of the flag, or "" if it is not given.
func (p Param) text() string {
	if p.name == "" {
		return ""
	}
	return p.name + "=" + p.value
}

// Customer holds the flags that name the subject of an override.
type Customer struct {
	Account string `help:"Account, with all its credentials." env:"-" placeholder:"ID" group:"Customer:"`
	Param   Param  `help:"Value of the key part params.NAME." env:"-" placeholder:"NAME=VALUE" group:"Customer:"`

	KeyStdin bool `help:"Read an API key of weir proxy from standard input, as --param key=ITS_HASH." env:"-" group:"Customer:"`
}

// subject returns the subject. If it is optional and no flag is given, it is zero.
func (c *Customer) subject(optional bool) (override.Subject, error) {
	if err := c.Param.takeKey(c.KeyStdin); err != nil {
		return override.Subject{}, err
	}
	switch hasAccount, hasParam := c.Account != "", c.Param.name != ""; {
	case hasAccount && hasParam, !hasAccount && !hasParam && !optional:
		return override.Subject{}, errors.New("name the customer with one of --account ID, --param NAME=VALUE and --key-stdin")
	case hasParam:
		return c.Param.subject(), nil
	}
	return override.Subject{Value: c.Account}, nil
}

// listCommand returns the command that lists the customer's overrides.
func (c *Customer) listCommand() commandText {
	return commandText("weir override list").with("account", c.Account).with("param", c.Param.text())
}

// queryOf returns the query that selects a subject, or none if it is zero.
func queryOf(s override.Subject) url.Values {
	switch {
	case s.Param != "":
		return url.Values{"param": {s.String()}}
	case s.Value != "":
		return url.Values{"account": {s.Value}}
	}
	return url.Values{}
}

// warningsOf returns the warnings about how a change is stored. It returns "" if the change is on two disks, and all members know
// it.
func warningsOf(w adminapi.Written) string {
	text := map[string]string{
		"memory":   "This change is in memory only, and is lost when all nodes stop. Run nodes with --snapshot on a working disk\n",
		"one_disk": "This change is on one disk only, because no second one could be reached\n",
	}[string(w.Storage)]
	return text + describeUnreached(w.Unreached)
}

// describeOverride names an override in a sentence.
func describeOverride(s override.Subject, name string) string {
	if name == "" {
		return printable(fmt.Sprintf("override of %s", s))
	}
	return printable(fmt.Sprintf("override %q of %s", name, s))
}
