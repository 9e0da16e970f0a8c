package webhook

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

func TestParseSecrets(t *testing.T) {
	a, b := strings.Repeat("a", 24), strings.Repeat("b", 32)
	encode := func(key string) string { return "whsec_" + base64.StdEncoding.EncodeToString([]byte(key)) }
	for file, want := range map[string]string{
		encode(a): "[" + a + "]",
		"# new\r\n " + encode(b) + " \r\n\r\n" + encode(a) + " # old\r\n": "[" + b + " " + a + "]",
		`"` + strings.TrimRight(encode(b), "=") + `"`:                     "[" + b + "]",
		"\n# none\n":                      "the file has no secret; " + newSecret,
		"\n" + a + a:                      "line 2: a secret is whsec_ followed by base64; " + newSecret,
		"whsec_!" + a:                     "line 1: a secret is whsec_ followed by base64; " + newSecret,
		encode(a[1:]):                     "line 1: the secret has 23 bytes, but needs 24 to 64; " + newSecret,
		encode(b + b + "b"):               "line 1: the secret has 65 bytes, but needs 24 to 64; " + newSecret,
		strings.Repeat(encode(a)+"\n", 9): "line 9: more than 8 secrets; remove the old ones",
	} {
		secrets, err := ParseSecrets([]byte(file))
		got := fmt.Sprintf("%s", secrets)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", file, got, want)
		}
	}
}
