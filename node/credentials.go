package node

import (
	"errors"
	"maps"
	"slices"
	"time"

	"weir/internal/faults"
	"weir/policy/file"
)

// CredentialFiles has the paths of a node's secrets, tokens and certificates. An empty path means that there is no such file.
type CredentialFiles struct {
	Secret      string // Secret is the file that all nodes of a cluster share. [NewSecret] returns the text for a new one.
	Tokens      string // Tokens has the tokens of callers. The front defines the format.
	Certificate string // Certificate is in PEM. If it is given, the listeners for HTTP and admin use TLS.
	Key         string // Key is the key of the certificate, in PEM.
	CA          string // CA has the CAs of the nodes' certificates, in PEM. If it is given, the nodes use TLS among themselves.

	WebhookSecret string // WebhookSecret has the secrets that sign webhooks, with a whsec_ secret on each line.
}

// paths returns the paths by the names that ConfigError uses.
func (f CredentialFiles) paths() map[string]string {
	return map[string]string{
		"secret": f.Secret, "tokens": f.Tokens, "certificate": f.Certificate, "key": f.Key, "ca": f.CA, "webhook-secret": f.WebhookSecret,
	}
}

// parseCredentials returns the secret and the certificates. Each is nil if it is not configured. The front parses the tokens.
// Errors name the line, and never quote a secret.
func parseCredentials(c map[string][]byte, cluster string, now time.Time) (s *secret, m *material, err error) {
	switch {
	case c["certificate"] != nil && c["key"] == nil:
		return nil, nil, &ConfigError{"key", errors.New("required with a certificate")}
	case c["certificate"] == nil && c["key"] != nil:
		return nil, nil, &ConfigError{"certificate", errors.New("required with a key")}
	case c["certificate"] == nil && c["ca"] != nil:
		return nil, nil, &ConfigError{"ca", errors.New("requires a certificate and its key")}
	}
	if c["secret"] != nil {
		if s, err = parseSecret(c["secret"]); err != nil {
			return nil, nil, &ConfigError{"secret", err}
		}
	}
	if c["certificate"] != nil {
		m, err = parseMaterial(c["certificate"], c["key"], c["ca"], cluster, now)
	}
	return s, m, err
}

func (n *Node) newCredentialsReloader(current map[string][]byte) *reloader {
	paths := n.config.Credentials.paths()
	set := &fileSet{node: n, kind: faults.Credentials}
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		read := func() (map[string][]byte, error) { return readFiles(map[string]string{name: paths[name]}) }
		set.add(paths[name], map[string][]byte{name: current[name]}, read)
	}
	return &reloader{
		paths:   paths,
		files:   set,
		read:    set.read,
		applied: current,
		apply: func(files map[string][]byte) ([]file.Problem, error) {
			err := n.setCredentials(files)
			if err == nil {
				set.accept()
			}
			return nil, err
		},
		refuse: func(problem string) {
			set.refuse("refused a new secret, tokens or certificate file and goes on with the old ones. After a restart it cannot return until this is fixed: " + problem)
		},
	}
}

// setCredentials replaces all credentials, or none if one of them is invalid.
func (n *Node) setCredentials(files map[string][]byte) error {
	secret, material, err := parseCredentials(files, n.config.Cluster, n.config.Now())
	if err != nil {
		return err
	}
	if secret != nil && secret.hashKey != n.hashKey {
		return &ConfigError{"secret", errors.New("the hash-key differs; to change it, stop all nodes of the cluster first")}
	}
	webhookSecrets, err := parseWebhookSecrets(files["webhook-secret"])
	if err != nil {
		return err
	}
	if err := n.setTokens(files["tokens"]); err != nil {
		return err
	}
	if secret != nil {
		if err := n.ring.SetKeys(secret.gossipKeys()); err != nil {
			return err
		}
		n.keyring.Set(secret.rpcKeys())
	}
	if webhookSecrets != nil {
		n.webhook.SetSecrets(webhookSecrets)
	}
	if material != nil {
		n.certificates.current.Store(material)
	}
	n.config.Log.Info("reloaded", "tokens", files["tokens"] != nil, "secret", secret != nil, "certificate", material != nil)
	return nil
}

func (n *Node) setTokens(file []byte) error {
	if file == nil {
		return nil
	}
	if err := n.front.SetTokens(file); err != nil {
		return &ConfigError{"tokens", err}
	}
	return nil
}
