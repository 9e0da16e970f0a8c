package server

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/tokens"
)

const (
	decideToken  = "decide-token-of-a-test"
	metricsToken = "metrics-token-of-a-test"
	adminToken   = "admin-token-of-a-test"

	someTokens = "\ufeff# the tokens\n\ndecide " + decideToken + "\r\n\tmetrics   " + metricsToken + "\nadmin " + adminToken
)

func (n *node) setTokens(file string) {
	n.t.Helper()
	if err := n.tokens.Load([]byte(file)); err != nil {
		n.t.Fatal(err)
	}
}

// The server checks the token before it reads a long body.
func TestLongBodyNeedsToken(t *testing.T) {
	n := start(t, loopback{t}, 0)
	n.setTokens(someTokens)
	long := "[" + strings.Repeat(" ", shortBody) + question + "]"
	for token, want := range map[string]int{decideToken: 200, adminToken: 200, metricsToken: 403, "of-nobody-at-all": 401} {
		head := fmt.Sprintf("Authorization: Bearer %s\r\nContent-Length: %d\r\n", token, len(long))
		c := n.dial(n.api)
		if want == 200 {
			c.Send(post(head, long))
		} else {
			c.Send(post(head, long[:shortBody])) // the rest never comes
		}
		r := c.Receive()
		same(t, token, r.Status, want)
		same(t, token+": the connection ends", r.Closes, want != 200)
	}
}

func TestLoadedTokensReplaceEarlierOnes(t *testing.T) {
	n := start(t, loopback{t}, 0)
	ask := func() int {
		t.Helper()
		return n.send("GET", n.admin+"/v1/cluster", "", "Authorization", "Bearer "+adminToken).Status
	}
	same(t, "without tokens", n.send("GET", n.admin+"/v1/cluster", "").Status, 200)
	n.setTokens(someTokens)
	same(t, "no token", n.send("GET", n.admin+"/v1/cluster", "").Status, 401)
	same(t, "a token", ask(), 200)
	same(t, "from a file with a BOM", n.tokens.Authorize([]byte("Bearer \ufeff"+adminToken), RoleAdmin.String()), nil)
	if err := n.tokens.Load(nil); err == nil {
		t.Error("an empty file is taken")
	}
	same(t, "a token after an empty file", ask(), 200)
	n.setTokens("admin some-other-token")
	same(t, "an old token", ask(), 401)
}

// Errors name the line, but do not contain the token.
func TestRefusesBadTokensFiles(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{"", "the file has no tokens"},
		{"# none\n\n", "the file has no tokens"},
		{"admin", "line 1: write a role (decide, metrics, overrides, support or admin), a token, and optionally a name"},
		{"admin a-secret-of-mine # for anna", "line 1: a comment needs a line of its own"},
		{"admin anna.miller@example.com 0123456789abcdef", "line 1: the name looks like a token; write the role, one token, and then the name"},
		{"admin a-secret-of-mine cGxlYXNlIGtlZXAgdGhpcyBzZWNyZXQ=", "line 1: the name looks like a token; write the role, one token, and then the name"},
		{"admin a-secret-of-mine " + strings.Repeat("anna ", 14), "line 1: the name has 69 bytes, at most 64"},
		{"admin a-secret-of-mine an\x1bna", "line 1: the name is not UTF-8, or has a control character"},
		{"\nroot a-secret-of-mine", "line 2: the role must be decide, metrics, overrides, support or admin"},
		{"Admin a-secret-of-mine", "line 1: the role must be decide, metrics, overrides, support or admin"},
		{"none a-secret-of-mine", "line 1: the role must be decide, metrics, overrides, support or admin"},
		{"admin secret-of-15-by", "line 1: the token has 15 bytes; write 16 to 512, such as openssl rand -hex 32 prints"},
		{"admin " + strings.Repeat("s", 513), "line 1: the token has 513 bytes; write 16 to 512, such as openssl rand -hex 32 prints"},
		{"admin a-sécret-of-mine", "line 1: the token may contain only printable ASCII characters"},
		{"admin a-secret-of-mine\x00", "line 1: the token may contain only printable ASCII characters"},
		{"admin a-secret-of-mine\ndecide a-secret-of-mine", "line 2: an earlier line has the same token"},
	} {
		err := new(tokens.Set).Load([]byte(tt.text))
		if err == nil || err.Error() != tt.want {
			t.Errorf("%q: %v", tt.text, err)
		}
	}
}
