package main

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"strings"

	"weir/bench/internal/load"
	"weir/internal/textfile"
)

// access returns the servers that the flags name, and the token that their headers contain.
func (f *loadFlags) access() (targets []load.Target, token string, err error) {
	secure, err := readCA(f.CA)
	if err != nil {
		return nil, "", fmt.Errorf("--ca: %w", err)
	}
	token, err = readToken(f.TokenFile)
	if err != nil {
		return nil, "", fmt.Errorf("--token-file: %w", err)
	}
	headers := ""
	if token != "" {
		headers = "Authorization: Bearer " + token + "\r\n"
	}
	for _, h := range f.Header {
		if !strings.Contains(h, ":") || strings.ContainsAny(h, "\r\n") {
			return nil, "", fmt.Errorf("--header: write one line, as in %q", "Name: value")
		}
		headers += h + "\r\n"
	}
	for _, text := range f.Target {
		u, err := url.Parse(text)
		if err != nil || u.Host == "" {
			return nil, "", fmt.Errorf("--target: %q is no URL; begin it with http:// or https://", text)
		}
		target := load.Target{Headers: headers}
		port := "80"
		switch {
		case u.Scheme == "https":
			target.TLS = secure
			port = "443"
		case u.Scheme != "http":
			return nil, "", fmt.Errorf("--target: the scheme %q is neither http nor https", u.Scheme)
		case f.CA != "":
			return nil, "", fmt.Errorf("--target: with --ca, %q must begin with https://", text)
		}
		target.Address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
		targets = append(targets, target)
	}
	if len(targets) == 0 {
		return nil, "", fmt.Errorf("--target: name a server, as in %q", "https://host:8080")
	}
	return targets, token, nil
}

// readCA returns a configuration that trusts the CAs in a file, or those of the system if the path is empty.
func readCA(path string) (*tls.Config, error) {
	if path == "" {
		return new(tls.Config), nil
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s has no certificate in PEM format", path)
	}
	return &tls.Config{RootCAs: pool}, nil
}

// readToken returns the token in a file. Of a node's tokens, it prefers the role decide to admin.
func readToken(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	text, err := textfile.Read(path)
	if err != nil {
		return "", err
	}
	admin := ""
	for line := range strings.Lines(string(text)) {
		switch fields := strings.Fields(line); {
		case len(fields) == 0 || strings.HasPrefix(fields[0], "#"):
		case len(fields) == 1:
			return fields[0], nil
		case fields[0] == "decide":
			return fields[1], nil
		case fields[0] == "admin":
			admin = fields[1]
		}
	}
	if admin == "" {
		return "", fmt.Errorf("%s has no token with the role decide or admin", path)
	}
	return admin, nil
}
