package node

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/effort"
)

func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestOpenLoadsPolicyFiles(t *testing.T) {
	t.Parallel()
	for _, domains := range []string{"", fileWith(t, "domain: a\ndescriptors: [key: k]\n")} {
		n, err := openAlone(t, Config{PolicyFile: fileWith(t, "version: 1\n"), EnvoyConfig: domains})
		if err != nil {
			t.Fatal(err)
		}
		p := n.Limiter().Policy()
		if _, ok := p.Domain("a"); string(p.Source()) != "version: 1\n" || ok != (domains != "") {
			t.Errorf("the policy is %.20q, with the domain: %t", p.Source(), ok)
		}
		same(t, "announced hash", n.Self().Policy, p.Hash())
	}
}

func TestOpenRefusesInvalidZone(t *testing.T) {
	t.Parallel()
	_, err := openAlone(t, Config{PolicyFile: fileWith(t, "version: 1\n"), AvailabilityZone: "a b"})
	if err == nil || !strings.Contains(err.Error(), `availability-zone: "a b" is not a zone`) {
		t.Errorf("the error is %v", err)
	}
}

func TestOpenRefusesUnusableFiles(t *testing.T) {
	t.Parallel()
	missing, invalid := filepath.Join(t.TempDir(), "missing"), fileWith(t, "verison: 1\n")
	large := fileWith(t, strings.Repeat("#", 4<<20+1))
	for _, c := range []struct {
		config       Config
		field, cause string
	}{
		{Config{PolicyFile: missing}, "policy", missing},
		{Config{PolicyFile: invalid}, "policy", "verison"},
		{Config{PolicyFile: large}, "policy", "too large"},
		{Config{EnvoyConfig: missing}, "envoy-config", missing},
		{Config{EnvoyConfig: invalid}, "envoy-config", "verison"},
		{Config{Credentials: CredentialFiles{Secret: fileWith(t, "")}}, "secret", "missing"},
		{Config{Credentials: CredentialFiles{Secret: fileWith(t, "\xff\xfe")}}, "secret", "missing"},
		{Config{Credentials: CredentialFiles{Secret: large}}, "secret", "too large"},
		{Config{Credentials: CredentialFiles{Tokens: large}}, "tokens", "too large"},
		{Config{Credentials: CredentialFiles{CA: large}}, "ca", "too large"},
	} {
		c.config.PolicyFile = cmp.Or(c.config.PolicyFile, fileWith(t, "version: 1\n")) // faster than the built-in one
		_, err := openAlone(t, c.config)
		if e, ok := errors.AsType[*ConfigError](err); !ok || e.Field != c.field || !strings.Contains(e.Error(), c.cause) {
			t.Errorf("got %v, want an error of %s with %q", err, c.field, c.cause)
		}
	}
}

func TestByteOrderMarkKeepsTheSecret(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	secret := NewSecret()
	first, err := openAlone(t, Config{Credentials: CredentialFiles{Secret: fileWith(t, secret)}})
	if err != nil {
		t.Fatal(err)
	}
	second, err := openAlone(t, Config{Join: []string{first.Self().Gossip}, Expect: 2, Credentials: CredentialFiles{Secret: fileWith(t, "\ufeff"+secret)}})
	if err != nil {
		t.Fatal(err)
	}
	if first.hashKey != second.hashKey {
		t.Error("the hash keys differ")
	}
}

func TestConstructorsReplicateAndSpend(t *testing.T) {
	t.Parallel()
	n, err := openAlone(t, DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	if got := n.Cluster().Replicas(); got != 1 {
		t.Errorf("%d replicas, want 1", got)
	}
	for i, want := range []bool{true, true, false} {
		c := limiter.Checks{Limits: []policy.Limit{policy.NewLimit("a", 2, "1h")}}
		if err := n.Limiter().Check(t.Context(), &c); err != nil || c.Allowed() != want {
			t.Errorf("take %d: allowed %t, %v; want %t", i+1, c.Allowed(), err, want)
		}
	}
}
