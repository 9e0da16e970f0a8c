package ask

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// unansweredError is the failure of a request that the node may have carried out.
type unansweredError struct{ error }

func (e unansweredError) Unwrap() error { return e.error }

func isUnanswered(err error) bool {
	_, ok := errors.AsType[unansweredError](err)
	return ok
}

// withOutcomeHint handles the error of a change. If the node may have made the change anyway, it adds a command that shows the
// outcome.
func (a *Access) withOutcomeHint(err error, command commandText) error {
	if !isUnanswered(err) {
		return err
	}
	return fmt.Errorf("%w; the change may have been applied; check with %s", err, printable(string(a.withFlags(command))))
}

// withFlags adds the flags by which this command has reached the node.
func (a *Access) withFlags(c commandText) commandText {
	return c.with("token-file", a.TokenFile).with("ca", a.CA).with("tls-cert", a.TLSCert)
}

// withFlags is like [Access.withFlags], and also adds --admin.
func (p *AdminPort) withFlags(c commandText) commandText {
	return p.Access.withFlags(c.with("admin", withoutPasswords(p.Admin)))
}

// withOutcomeHint is like [Access.withOutcomeHint], and also adds --admin to the command.
func (p *AdminPort) withOutcomeHint(err error, command commandText) error {
	return p.Access.withOutcomeHint(err, command.with("admin", withoutPasswords(p.Admin)))
}

// withoutPasswords hides the passwords in a list of addresses.
func withoutPasswords(addresses string) string {
	list := strings.Split(addresses, ",")
	for i, address := range list {
		u, err := url.Parse(strings.TrimSpace(address))
		if err == nil && u.User != nil {
			list[i] = u.Redacted()
		}
	}
	return strings.Join(list, ",")
}

// commandText is a command for the user to paste into a shell.
type commandText string

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// with adds a flag for each value that is not empty.
func (c commandText) with(flag string, values ...string) commandText {
	for _, value := range values {
		if value == "" {
			continue
		}
		separator := " "
		if strings.HasPrefix(value, "-") { // it would look like another flag
			separator = "="
		}
		if !plainWord.MatchString(value) {
			value = "'" + strings.ReplaceAll(value, "'", `'\''`) + "'"
		}
		c += commandText(" --" + flag + separator + value)
	}
	return c
}

// pairTexts returns the values of a flag such as --param NAME=VALUE.
func pairTexts[V any](pairs map[string]V) (texts []string) {
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		texts = append(texts, fmt.Sprintf("%s=%v", name, pairs[name]))
	}
	return texts
}

// optionalText returns the value of a flag, or "" if it is not given.
func optionalText[V any](value *V) string {
	if value == nil {
		return ""
	}
	return fmt.Sprint(*value)
}
