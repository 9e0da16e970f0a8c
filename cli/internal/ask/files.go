package ask

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"

	"weir/cli/internal/credentials"
)

// files holds the content of the files that the flags of [Access] name.
type files struct {
	tokens      credentials.Tokens
	roots       *x509.CertPool // roots is nil for the CAs of this machine.
	certificate []byte         // certificate is the certificate of --tls-cert in DER, or nil.
}

// load reads the files, unless it has done so before: a pipe can be read only once. Copies of a loaded Access share them.
func (a *Access) load() (err error) {
	if a.files == nil {
		a.files, err = a.readFiles()
	}
	return credentials.IfDenied(err, "run the command as root, or as the user of the node")
}

func (a *Access) readFiles() (f *files, err error) {
	f = new(files)
	if a.CA != "" {
		if f.roots, err = credentials.Authorities(a.CA); err != nil {
			return nil, err
		}
	}
	if a.TLSCert != "" {
		if f.certificate, err = readCertificate(a.TLSCert); err != nil {
			return nil, err
		}
	}
	if a.TokenFile != "" {
		if f.tokens, err = credentials.ReadTokens(a.TokenFile); err != nil {
			return nil, err
		}
	}
	return f, nil
}

func readCertificate(path string) ([]byte, error) {
	data, err := credentials.ReadFile("tls-cert", path)
	if err != nil {
		return nil, err
	}
	block, rest := pem.Decode(data)
	for block != nil && block.Type != "CERTIFICATE" { // the file may also contain the key
		block, rest = pem.Decode(rest)
	}
	if block == nil {
		return nil, fmt.Errorf("--tls-cert: %s contains no certificate", path)
	}
	return block.Bytes, nil
}

// authorize adds a token with one of the roles to a request, if there is a token file.
func (a *Access) authorize(req *http.Request, roles ...string) error {
	if a.TokenFile == "" {
		return nil
	}
	token, err := a.files.tokens.Choose(roles, loginName())
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	return nil
}
