package nodetest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weir/node"
)

// Authority signs certificates.
type Authority struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewAuthority returns an authority that no node trusts yet.
func NewAuthority(t *testing.T) *Authority {
	t.Helper()
	a := &Authority{t: t}
	var err error
	if a.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "authority"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, a.key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	if a.cert, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	return a
}

// PEM returns the certificate of the authority.
func (a *Authority) PEM() []byte { return pemOf("CERTIFICATE", a.cert.Raw) }

func pemOf(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// Issue returns a certificate for loopback with this URI, and its key. The certificate is 90 days old, and
// expires after lives.
func (a *Authority) Issue(uri string, lives time.Duration) (cert, key []byte) {
	a.t.Helper()
	own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: "a node"},
		NotBefore: time.Now().AddDate(0, 0, -90), NotAfter: time.Now().Add(lives), KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}, DNSNames: []string{"weir.test"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	if uri != "" {
		u, err := url.Parse(uri)
		if err != nil {
			a.t.Fatal(err)
		}
		template.URIs = []*url.URL{u}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, own.Public(), a.key)
	if err != nil {
		a.t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(own)
	if err != nil {
		a.t.Fatal(err)
	}
	return pemOf("CERTIFICATE", der), pemOf("PRIVATE KEY", private)
}

// Tokens of the roles in a tokens file.
const (
	AdminToken   = "an-admin-token-of-tests"
	DecideToken  = "a-decide-token-of-tests"
	MetricsToken = "a-metrics-token-of-tests"
)

// Credentials are the files that all nodes of a protected cluster share: secret, tokens, cert
// (with its key) and ca.
type Credentials struct {
	T   *testing.T
	Dir string
	CA  *Authority
}

// NewCredentials writes the files, for a cluster with the label weir.
func NewCredentials(t *testing.T) *Credentials {
	t.Helper()
	p := &Credentials{T: t, Dir: t.TempDir(), CA: NewAuthority(t)}
	p.Write("secret", []byte(node.NewSecret()))
	p.Write("tokens", []byte("admin "+AdminToken+"\ndecide "+DecideToken+"\nmetrics "+MetricsToken+"\n"))
	p.Certify(p.CA, "weir:weir", 90*24*time.Hour)
	p.Write("ca", p.CA.PEM())
	return p
}

// Path returns the path of a file.
func (p *Credentials) Path(name string) string { return filepath.Join(p.Dir, name) }

// Write replaces a file as a whole.
func (p *Credentials) Write(name string, data []byte) {
	p.T.Helper()
	if err := os.WriteFile(p.Path(name)+".new", data, 0o600); err != nil {
		p.T.Fatal(err)
	}
	if err := os.Rename(p.Path(name)+".new", p.Path(name)); err != nil {
		p.T.Fatal(err)
	}
}

// Certify replaces the nodes' certificate and its key.
func (p *Credentials) Certify(ca *Authority, uri string, lives time.Duration) {
	p.T.Helper()
	cert, key := ca.Issue(uri, lives)
	p.Write("cert", append(append([]byte{}, cert...), key...)) // one file, so that no half of it is seen
}

// Flags returns the flags of a protected node, with or without those for TLS.
func (p *Credentials) Flags(tls bool) []string {
	flags := []string{"--secret-file", p.Path("secret"), "--tokens-file", p.Path("tokens")}
	if tls {
		flags = append(flags, "--tls-cert", p.Path("cert"), "--tls-key", p.Path("cert"), "--tls-ca", p.Path("ca"))
	}
	return flags
}

// Client returns an HTTP client that trusts only these authorities.
func (p *Credentials) Client(cas ...*Authority) *http.Client {
	pool := x509.NewCertPool()
	for _, ca := range cas {
		pool.AddCert(ca.cert)
	}
	c := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{
		IdleConnTimeout:     IdleTimeout,
		MaxIdleConnsPerHost: 16, TLSClientConfig: &tls.Config{RootCAs: pool, ServerName: "weir.test"},
	}}
	p.T.Cleanup(c.CloseIdleConnections)
	return c
}
