package node

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"weir/cluster/faults"
)

// expiryNotice is how long before its end a certificate counts as a fault.
const expiryNotice = 14 * 24 * time.Hour

// utc is the format of instants in texts for operators.
const utc = "2006-01-02 15:04:05 UTC"

// expiry is when others begin to refuse the certificate of this node.
type expiry struct {
	at        time.Time
	authority bool // the authority expires then, before the certificate
}

// expiryOf returns the expiry of a certificate with its chain. The authorities are those that verified
// it, and the last of them counts: a file has an old and a new one while they are exchanged.
func expiryOf(chain, authorities []*x509.Certificate) expiry {
	byEnd := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	e := expiry{at: slices.MinFunc(chain, byEnd).NotAfter}
	if len(authorities) > 0 {
		if last := slices.MaxFunc(authorities, byEnd).NotAfter; last.Before(e.at) {
			return expiry{last, true}
		}
	}
	return e
}

// describe returns the text of the fault, or "" if the expiry is far off.
func (e expiry) describe(files CredentialFiles, now time.Time) string {
	at := e.at.UTC().Format(utc)
	left := e.at.Sub(now)
	switch {
	case left > expiryNotice:
		return ""
	case e.authority && left > 0:
		return fmt.Sprintf("trusts an authority that expires at %s. Then the nodes refuse each other. Add a new authority to %s on all nodes, and then replace their certificates", at, files.CA)
	case e.authority:
		return fmt.Sprintf("trusts an authority that expired at %s, so the nodes refuse each other. Replace %s and the certificates of all nodes", at, files.CA)
	case left > 0:
		return fmt.Sprintf("has a certificate that expires at %s. Then new TLS connections to it fail, and it does not start again. Replace %s; the node loads it within seconds", at, files.Certificate)
	}
	return fmt.Sprintf("has a certificate that expired at %s, so new TLS connections to it fail, and it does not start again. Replace %s; the node loads it within seconds", at, files.Certificate)
}

// CertificateExpiry returns when others begin to refuse the certificate of this node, or zero without
// TLS.
func (n *Node) CertificateExpiry() time.Time {
	if n.certificates == nil {
		return time.Time{}
	}
	return n.certificates.current.Load().expiry.at
}

// checkCertificate reports a fault if the certificate expires soon.
func (n *Node) checkCertificate() {
	if n.certificates != nil {
		n.setFault(faults.Certificate, n.certificates.current.Load().expiry.describe(n.config.Credentials, n.config.Now()))
	}
}
