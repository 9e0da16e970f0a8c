package node

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"weir/internal/faults"
)

// maxLeadTime is how long before its expiry a long-lived certificate counts as a fault.
const maxLeadTime = 14 * 24 * time.Hour

// utc is the format of instants in texts for operators.
const utc = "2006-01-02 15:04:05 UTC"

// expiry is the end of a certificate that this node depends on.
type expiry struct {
	at        time.Time
	leadTime  time.Duration // leadTime is how long before the end the node begins to report a fault.
	authority bool          // authority is true for a certificate in the CA file, and false for one in the node's own chain.
}

// expiryOf returns the expiry of a certificate. A short-lived certificate gets a sixth of its lifetime as lead time, so that its
// regular renewal comes before the fault.
func expiryOf(c *x509.Certificate, authority bool) expiry {
	lifetime := c.NotAfter.Sub(c.NotBefore)
	return expiry{at: c.NotAfter, leadTime: min(maxLeadTime, lifetime/6), authority: authority}
}

// expiries is never empty, and is sorted by time. At the first expiry, other machines begin to refuse this node's certificate.
type expiries []expiry

// expiriesOf returns the expiries of a certificate's chain, and of the CAs that have verified it. Only the CA that expires last
// counts, because the file has both an old and a new CA during a rotation.
func expiriesOf(chain, authorities []*x509.Certificate) (all expiries) {
	for _, c := range chain {
		all = append(all, expiryOf(c, false))
	}
	if len(authorities) > 0 {
		last := slices.MaxFunc(authorities, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		all = append(all, expiryOf(last, true))
	}
	slices.SortStableFunc(all, func(a, b expiry) int { return a.at.Compare(b.at) })
	return all
}

// describe returns the text of the first fault, or "" if all expiries are far off.
func (all expiries) describe(files CredentialFiles, now time.Time) string {
	for _, e := range all {
		if text := e.describe(files, now); text != "" {
			return text
		}
	}
	return ""
}

// describe returns the text of the fault, or "" if the expiry is far off.
func (e expiry) describe(files CredentialFiles, now time.Time) string {
	at := e.at.UTC().Format(utc)
	left := e.at.Sub(now)
	switch {
	case left > e.leadTime:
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

// CertificateExpiry returns when other machines begin to refuse this node's certificate, or zero without TLS.
func (n *Node) CertificateExpiry() time.Time {
	if n.certificates == nil {
		return time.Time{}
	}
	return n.certificates.current.Load().expiries[0].at
}

// checkCertificate reports a fault if the certificate expires soon.
func (n *Node) checkCertificate() {
	if n.certificates != nil {
		n.setFault(faults.Certificate, n.certificates.current.Load().expiries.describe(n.config.Credentials, n.config.Now()))
	}
}
