package admin_test

import (
	"strings"
	"testing"
)

func TestSupportGetsTheHashOfAKeyThatNothingRepeats(t *testing.T) {
	n := startTeam(t)
	const hash = `{"hash":"2bb80d537b1da3e38bd30361aa855686"}` // printf secret | sha256sum | cut -c1-32
	for _, key := range []string{`secret`, `Bearer secret`, ` secret\r\n`, `Token token=\"secret\"`} {
		_, answer := n.call("sam", "POST /v1/key-hash", `{"key":"`+key+`"}`)
		same(t, key, strings.TrimSpace(answer), hash)
	}
	for _, body := range []string{`{}`, `{"key":" "}`, `{"key":"a secret b"}`, `{"key":"a\nsecret"}`, `{"key":"“secret”"}`, `{"secret":1}`} {
		status, answer := n.call("sam", "POST /v1/key-hash", body)
		same(t, body, status, 400)
		same(t, body+" is repeated", strings.Contains(answer, "secret"), false)
	}
	same(t, "logged", strings.Contains(n.Log.String(), "secret"), false)
}
