package weir

import (
	"crypto/tls"
	"errors"
	"strings"
	"unicode"
)

// SetCredentials replaces [Config.Token] and [Config.TLS], as after a rotation. Later calls use them, also those that renew or
// refund an earlier permit. After an error nothing has changed.
func (c *Client) SetCredentials(token string, secure *tls.Config) error {
	token = strings.TrimSpace(token)
	if strings.ContainsFunc(token, unicode.IsControl) {
		// net/http would reject every call, which would look like an outage.
		return errors.New("weir: Config.Token contains a control character, such as a line break")
	}
	if secure != nil && c.hasUsersHTTP {
		return errors.New("weir: Config.TLS has no effect with Config.HTTPClient; configure TLS in its transport")
	}
	c.token.Store(&token)
	if c.hasUsersHTTP {
		return nil
	}
	if old := c.http.Swap(newHTTPClient(&c.dialer, secure)); old != nil {
		old.CloseIdleConnections()
	}
	for _, n := range c.nodes.all {
		if n.direct != nil {
			n.direct.setCredentials(token, secure)
		}
	}
	return nil
}
