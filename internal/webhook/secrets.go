package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
)

// Secrets are the keys that sign a request. There are several during a rotation.
type Secrets [][]byte

const (
	minSecret, maxSecret = 24, 64 // bytes of a secret, as the specification demands
	maxSecrets           = 8

	newSecret = `echo "whsec_$(openssl rand -base64 32)" prints one`
)

// ParseSecrets parses a file with a secret on each line. A comment begins with #. Errors name the line, and never quote it.
func ParseSecrets(file []byte) (secrets Secrets, err error) {
	number := 0
	for line := range strings.Lines(string(file)) {
		number++
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			encoded, prefixed := strings.CutPrefix(strings.Trim(word, `"'`), "whsec_") // echo in cmd.exe keeps the quotes.
			key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
			switch {
			case !prefixed || err != nil:
				return nil, fmt.Errorf("line %d: a secret is whsec_ followed by base64; %s", number, newSecret)
			case len(key) < minSecret || len(key) > maxSecret:
				return nil, fmt.Errorf("line %d: the secret has %d bytes, but needs %d to %d; %s", number, len(key), minSecret, maxSecret, newSecret)
			case len(secrets) == maxSecrets:
				return nil, fmt.Errorf("line %d: more than %d secrets; remove the old ones", number, maxSecrets)
			}
			secrets = append(secrets, key)
		}
	}
	if len(secrets) == 0 {
		return nil, errors.New("the file has no secret; " + newSecret)
	}
	return secrets, nil
}

// sign returns the value of the header webhook-signature, with a signature for each secret.
func (s Secrets) sign(id, timestamp string, body []byte) string {
	signatures := make([]string, len(s))
	for i, key := range s {
		mac := hmac.New(sha256.New, key)
		fmt.Fprintf(mac, "%s.%s.%s", id, timestamp, body)
		signatures[i] = "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	return strings.Join(signatures, " ")
}
