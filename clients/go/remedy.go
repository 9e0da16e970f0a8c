package weir

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"strings"
)

var (
	errNotWeir  = errors.New("sent an answer that is not weir's")
	errMaybeTLS = errors.New("if the node uses TLS, its address must begin with https://")
)

const (
	remedyAddress   = "put the address of a node's --http listener into Config.Nodes"
	remedyUpgrade   = "upgrade the nodes, which are older than this client"
	remedyNamespace = "end each address in Config.Nodes with /ns/NAME, for a NAME.yaml of the nodes that the token may use"
)

// remedyFor returns what to do about an error that a mistake in the set-up has caused, or "" for
// any other error.
func remedyFor(err error) string {
	if p, ok := errors.AsType[*Problem](err); ok {
		switch {
		case strings.HasPrefix(p.Detail, notFromWeir):
			return remedyAddress + ", and begin it with https:// if the node uses TLS"
		case p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden:
			return "set Config.Token to a token of the role decide"
		case p.Status == http.StatusNotFound || p.Status == http.StatusMethodNotAllowed:
			return remedyAddress
		case p.Detail == "unknown member":
			return remedyUpgrade
		case p.Field == namespaceField:
			return remedyNamespace
		}
		return ""
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "use an address that the node's certificate names, or add this one to the certificate"
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return "renew the node's certificate, or correct this machine's clock"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "add the CA of the node's certificate to the RootCAs of Config.TLS"
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok || errors.Is(err, http.ErrSchemeMismatch) {
		return "the node does not use TLS, so begin its address with http://"
	}
	if errors.Is(err, errNotWeir) {
		return remedyAddress
	}
	return ""
}

// withRemedy appends the remedy for err, if it has one, to the attributes of a log line.
func withRemedy(err error, attributes ...any) []any {
	if remedy := remedyFor(err); remedy != "" {
		return append(attributes, "remedy", remedy)
	}
	return attributes
}
