package ask

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
)

// tls returns the settings with which a client trusts the node at the host.
func (f *files) tls(host string) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: f.roots}
	if f.certificate != nil {
		trust(config, f.certificate, host)
	}
	return config
}

// trust makes a client accept the node's own certificate under every name, because it may lack 127.0.0.1. Any other certificate
// gets the usual verification.
func trust(config *tls.Config, own []byte, host string) {
	config.InsecureSkipVerify = true // VerifyConnection verifies instead
	config.VerifyConnection = func(s tls.ConnectionState) error {
		first := s.PeerCertificates[0]
		if bytes.Equal(first.Raw, own) {
			return nil
		}
		intermediates := x509.NewCertPool()
		for _, c := range s.PeerCertificates[1:] {
			intermediates.AddCert(c)
		}
		_, err := first.Verify(x509.VerifyOptions{DNSName: host, Roots: config.RootCAs, Intermediates: intermediates})
		return err
	}
}
