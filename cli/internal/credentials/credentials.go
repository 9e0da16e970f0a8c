// Package credentials reads the files with which commands call a node. Its errors name the flag of the file.
package credentials

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"weir/internal/textfile"
	"weir/internal/tokens"
)

// Tokens is the content of a token file. A line holds a token, or a role, a token and perhaps a name.
type Tokens struct{ path, text string }

// ReadTokens reads the file of --token-file.
func ReadTokens(path string) (Tokens, error) {
	data, err := ReadFile("token-file", path)
	return Tokens{path, string(data)}, err
}

// Choose returns a token whose role is one of roles. If there is none, it returns a token of the role support, and the node
// decides whether that suffices.
//
// A node's file may have the tokens of several people, and the name of a token is the author of a change. So the token
// of the user comes first, and then one without a name.
func (t Tokens) Choose(roles []string, user string) (string, error) {
	var own, unnamed, named, support []string
	for line := range strings.Lines(t.text) {
		field := strings.Fields(line)
		switch {
		case len(field) == 0 || strings.HasPrefix(field[0], "#"):
		case len(field) == 1:
			unnamed = append(unnamed, field[0])
		case field[0] == tokens.Support:
			support = append(support, field[1])
		case !slices.Contains(roles, field[0]):
		case len(field) == 2:
			unnamed = append(unnamed, field[1])
		case strings.Join(field[2:], " ") == user:
			own = append(own, field[1])
		default:
			named = append(named, field[1])
		}
	}
	if usable := slices.Concat(own, unnamed, named, support); len(usable) > 0 {
		return usable[0], nil
	}
	return "", fmt.Errorf("--token-file: %s has no token with the role %s", t.path, strings.Join(roles, " or "))
}

// Authorities returns the CAs in a file.
func Authorities(path string) (*x509.CertPool, error) {
	data, err := ReadFile("ca", path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(data) {
		return nil, fmt.Errorf("--ca: %s contains no certificate", path)
	}
	return pool, nil
}

// ReadFile reads the file that a flag names.
func ReadFile(flag, path string) ([]byte, error) {
	data, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	return data, nil
}

// IfDenied adds a remedy to the error of a file that the user may not read. It returns other errors unchanged.
func IfDenied(err error, remedy string) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; %s", err, remedy)
	}
	return err
}
