package node

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/socket"
)

// certificates holds the node's own certificate and the CAs that it trusts. A reload replaces both for new connections. A nil
// *certificates means plain TCP.
type certificates struct {
	member  string // member is the URI that the certificate of every member of the cluster has.
	current atomic.Pointer[material]
}

// material is the parsed content of the certificate, key and CA files.
type material struct {
	own      tls.Certificate
	ca       *x509.CertPool // ca has the CAs of the nodes' certificates. It is nil if the nodes use plain TCP among themselves.
	expiries expiries
}

// memberURI returns the subject alternative name that identifies the members of a cluster.
func memberURI(cluster string) string { return "weir:" + cluster }

func newCertificates(cluster string, m *material) *certificates {
	if m == nil {
		return nil
	}
	c := &certificates{member: memberURI(cluster)}
	c.current.Store(m)
	return c
}

// parseMaterial parses the PEM files. ca may be nil. Otherwise parseMaterial also verifies that other nodes will accept the
// certificate.
func parseMaterial(cert, key, ca []byte, cluster string, now time.Time) (*material, error) {
	own, err := tls.X509KeyPair(cert, key)
	switch {
	case err != nil && strings.Contains(err.Error(), "key"):
		return nil, &ConfigError{"key", err}
	case err != nil:
		return nil, &ConfigError{"certificate", err}
	}
	switch {
	case now.After(own.Leaf.NotAfter):
		return nil, &ConfigError{"certificate", fmt.Errorf("expired at %s; install a new one", own.Leaf.NotAfter.UTC().Format(utc))}
	case now.Before(own.Leaf.NotBefore):
		return nil, &ConfigError{"certificate", fmt.Errorf("not valid before %s; check the clock", own.Leaf.NotBefore.UTC().Format(utc))}
	}
	chain, err := x509.ParseCertificates(bytes.Join(own.Certificate, nil))
	if err != nil {
		return nil, &ConfigError{"certificate", err}
	}
	if ca == nil {
		return &material{own: own, expiries: expiriesOf(chain, nil)}, nil
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(ca) {
		return nil, &ConfigError{"ca", errors.New("the file contains no certificate")}
	}
	var authorities []*x509.Certificate
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if authorities, err = verifyMember(chain, pool, memberURI(cluster), usage); err != nil {
			return nil, &ConfigError{"certificate", fmt.Errorf("other nodes would refuse it: %w", err)}
		}
	}
	return &material{own, pool, expiriesOf(chain, authorities)}, nil
}

// verifyMember returns an error unless a certificate belongs to a member of the cluster. It returns the CAs that vouch for it.
func verifyMember(chain []*x509.Certificate, ca *x509.CertPool, uri string, usage x509.ExtKeyUsage) (authorities []*x509.Certificate, err error) {
	if len(chain) == 0 {
		return nil, errors.New("no certificate")
	}
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	verified, err := chain[0].Verify(x509.VerifyOptions{Roots: ca, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage}})
	if err != nil {
		return nil, err
	}
	for _, path := range verified {
		authorities = append(authorities, path[len(path)-1])
	}
	for _, u := range chain[0].URIs {
		if u.Scheme+":"+u.Opaque == uri {
			return authorities, nil
		}
	}
	return nil, fmt.Errorf("it belongs to another cluster: its subject alternative names lack the URI %s", uri)
}

// listenHTTP adds TLS to a listener for callers, who need no certificate. The listener may be nil.
func (c *certificates) listenHTTP(l net.Listener, protocol string) net.Listener {
	if c == nil || l == nil {
		return l
	}
	return tls.NewListener(socket.Listener{Listener: l}, &tls.Config{
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{protocol},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &c.current.Load().own, nil },
	})
}

// betweenNodes reports whether the nodes use TLS among themselves.
func (c *certificates) betweenNodes() bool { return c != nil && c.current.Load().ca != nil }

// listenRPC adds TLS to the listener for other nodes, if they use it.
func (c *certificates) listenRPC(l net.Listener) net.Listener {
	if !c.betweenNodes() {
		return l
	}
	return tls.NewListener(socket.Listener{Listener: l}, &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return c.mutual(x509.ExtKeyUsageClientAuth), nil
		},
	})
}

// dialer returns the function that connects to other nodes, or nil for plain TCP.
func (c *certificates) dialer() func(ctx context.Context, address string) (net.Conn, error) {
	if !c.betweenNodes() {
		return nil
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		nc, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		secured := tls.Client(socket.Wrap(nc), c.mutual(x509.ExtKeyUsageServerAuth))
		if err := secured.HandshakeContext(ctx); err != nil {
			nc.Close()
			return nil, err
		}
		return secured, nil
	}
}

// mutual returns the configuration for a connection between two nodes, with the current certificates. Each node verifies that the
// other one is a member. Host names do not matter, so VerifyConnection replaces the usual verification.
func (c *certificates) mutual(peer x509.ExtKeyUsage) *tls.Config {
	m := c.current.Load()
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{m.own},
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true,
		SessionTicketsDisabled: true, // A resumed session would skip the exchange of certificates.
		VerifyConnection: func(s tls.ConnectionState) error {
			_, err := verifyMember(s.PeerCertificates, m.ca, c.member, peer)
			return err
		},
	}
}
