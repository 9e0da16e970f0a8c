package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
)

func same(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}

// openAlone starts a node without a front on loopback, and closes it with the test.
func openAlone(t *testing.T, c Config) (*Node, error) {
	t.Helper()
	c.FailAfter, c.ForwardTimeout = time.Minute, 30*time.Second // for a busy machine
	n, err := Open(t.Context(), c)
	if err == nil {
		t.Cleanup(func() {
			if err := n.Close(context.Background()); err != nil && !errors.Is(err, errUnusable) {
				t.Error(err)
			}
		})
	}
	return n, err
}

func TestNodeWithoutFrontDecidesForItsProgram(t *testing.T) {
	n, err := openAlone(t, Config{})
	if err != nil {
		t.Fatal(err)
	}
	if self := n.Self(); self.HTTP != "" || self.Admin != "" {
		t.Errorf("the node listens for callers: %+v", self)
	}
	rule, err := leaky.NewRule(leaky.Bucket, 2, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{true, true, false} {
		check := leaky.Check{Partition: 7, Fingerprint: 7, Rule: rule, Cost: 1}
		take := txn.Round{Action: leaky.Take, OnUnreachable: txn.Allow}
		out := n.Cluster().NewStore().Decide(t.Context(), [][]leaky.Check{{check}}, take)
		if got := out[0].Results[0].Allowed; got != want || out[0].Degraded {
			t.Errorf("take %d: allowed %t, degraded %t; want allowed %t", i+1, got, out[0].Degraded, want)
		}
	}
}

func TestOpenRefusesInvalidCredentials(t *testing.T) {
	_, err := openAlone(t, Config{Credentials: CredentialFiles{Certificate: "cert.pem"}})
	if err == nil || !strings.HasPrefix(err.Error(), "certificate: ") {
		t.Errorf("Open returns %v", err)
	}
}

// tokenFront keeps the tokens that the node gives it.
type tokenFront struct {
	noFront
	tokens []string
}

func (*tokenFront) Serve(l Listeners) { l.HTTP.Close(); l.Admin.Close() }

func (f *tokenFront) SetTokens(file []byte) error {
	if string(file) == "invalid" {
		return errors.New("no tokens")
	}
	f.tokens = append(f.tokens, string(file))
	return nil
}

func TestReloadTakesAllCredentialsOrNone(t *testing.T) {
	dir := t.TempDir()
	files := CredentialFiles{Secret: filepath.Join(dir, "secret"), Tokens: filepath.Join(dir, "tokens")}
	write := func(path, text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	secret := NewSecret()
	write(files.Secret, secret)
	write(files.Tokens, "first")
	front := new(tokenFront)
	n, err := openAlone(t, Config{Credentials: files, Front: func(*Node) Front { return front }})
	if err != nil {
		t.Fatal(err)
	}
	write(files.Tokens, "second")
	write(files.Secret, NewSecret()) // with another hash key
	n.Reload()
	write(files.Secret, secret)
	write(files.Tokens, "invalid")
	n.Reload()
	write(files.Tokens, "third")
	n.Reload()
	same(t, "tokens", strings.Join(front.tokens, " "), "first third")
}
