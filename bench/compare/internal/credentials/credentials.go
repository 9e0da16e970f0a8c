// Package credentials creates the certificate, tokens and secret of the servers in one comparison.
package credentials

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Set is a directory of credentials. The zero Set stands for servers without protection.
type Set struct {
	Directory  string
	TLS        *tls.Config // for clients
	Token      string      // has the role decide, and is Redis's password
	AdminToken string
}

const tokensFormat = "decide %s\nadmin %s\n"

// Create writes new credentials, and a cluster's secret, into a directory.
func Create(directory string, secret []byte) (Set, error) {
	cert, key, err := newCertificate()
	if err != nil {
		return Set{}, err
	}
	tokens := fmt.Appendf(nil, tokensFormat, rand.Text(), rand.Text())
	for name, text := range map[string][]byte{"cert": cert, "key": key, "tokens": tokens, "secret": secret} {
		if err := os.WriteFile(filepath.Join(directory, name), text, 0o600); err != nil {
			return Set{}, err
		}
	}
	return Read(directory)
}

// Read returns the credentials that [Create] has written, or the zero Set for "".
func Read(directory string) (Set, error) {
	if directory == "" {
		return Set{}, nil
	}
	s := Set{Directory: directory, TLS: &tls.Config{RootCAs: x509.NewCertPool()}}
	cert, certErr := os.ReadFile(s.path("cert"))
	tokens, tokensErr := os.ReadFile(s.path("tokens"))
	if err := errors.Join(certErr, tokensErr); err != nil {
		return Set{}, err
	}
	if !s.TLS.RootCAs.AppendCertsFromPEM(cert) {
		return Set{}, fmt.Errorf("%s has no certificate", s.path("cert"))
	}
	_, err := fmt.Sscanf(string(tokens), tokensFormat, &s.Token, &s.AdminToken)
	return s, err
}

func (s Set) path(name string) string { return filepath.Join(s.Directory, name) }

// URL returns the URL of a node's port.
func (s Set) URL(address string) string {
	if s.TLS == nil {
		return "http://" + address
	}
	return "https://" + address
}

// NodeFlags returns the flags that protect all ports of a node.
func (s Set) NodeFlags() []string {
	if s.TLS == nil {
		return nil
	}
	return []string{
		"--secret-file", s.path("secret"), "--tokens-file", s.path("tokens"),
		"--tls-cert", s.path("cert"), "--tls-key", s.path("key"), "--tls-ca", s.path("cert"),
	}
}

// RedisFlags returns the flags with which Redis listens on a port, and reaches its primary.
func (s Set) RedisFlags(port string) []string {
	if s.TLS == nil {
		return []string{"--port", port}
	}
	return []string{
		"--port", "0", "--tls-port", port, "--tls-replication", "yes", "--tls-auth-clients", "no",
		"--tls-cert-file", s.path("cert"), "--tls-key-file", s.path("key"), "--tls-ca-cert-file", s.path("cert"),
		"--requirepass", s.Token, "--masterauth", s.Token,
	}
}
