package cli

import (
	"context"
	"crypto/tls"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"weir/cli/internal/credentials"
	weir "weir/clients/go"
)

// rereadEvery is how often a proxy looks for a changed token or CA. Nodes use the same interval.
const rereadEvery = 2 * time.Second

// proxyCredentials are the contents of --token-file and --ca.
type proxyCredentials struct {
	token  string
	secure *tls.Config // secure is nil without --ca.
}

func (c proxyCredentials) equal(other proxyCredentials) bool {
	return c.token == other.token && (c.secure == nil || c.secure.RootCAs.Equal(other.secure.RootCAs))
}

// read returns c with the contents of the files. It skips an empty path.
func (c proxyCredentials) read(tokenFile, caFile string) (proxyCredentials, error) {
	if tokenFile != "" {
		tokens, err := credentials.ReadTokens(tokenFile)
		if err != nil { // the proxy faces visitors, so it should not run as root or as the user of a node
			return c, credentials.IfDenied(err, "give a file that this user may read, with only a token of the role decide")
		}
		if c.token, err = tokens.Choose([]string{"decide"}, ""); err != nil {
			return c, err
		}
	}
	if caFile != "" {
		pool, err := credentials.Authorities(caFile)
		if err != nil {
			return c, credentials.IfDenied(err, "give a copy that this user may read")
		}
		c.secure = &tls.Config{RootCAs: pool}
	}
	return c, nil
}

// A rotation gives a client the token and the CA of its files whenever they change.
type rotation struct {
	tokenFile, caFile string
	limits            *weir.Client
	log               *slog.Logger

	inForce  proxyCredentials // inForce has the credentials that the client uses now.
	failures int              // failures counts the failed reloads in a row.
}

// followRotations rereads the files in the background until the context ends. The caller cannot wait for that end, because a read
// may hang.
func (f *proxyFlags) followRotations(ctx context.Context, limits *weir.Client, c weir.Config) {
	r := rotation{
		tokenFile: unlessPipe(f.TokenFile), caFile: unlessPipe(f.CA),
		limits: limits, log: c.Log, inForce: proxyCredentials{c.Token, c.TLS},
	}
	if r.tokenFile+r.caFile == "" {
		return
	}
	hangUps := make(chan os.Signal, 1)
	signal.Notify(hangUps, syscall.SIGHUP)
	go func() {
		defer signal.Stop(hangUps)
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-hangUps:
				r.reload(true)
			case <-time.After(rereadEvery):
				r.reload(false)
			}
		}
	}()
}

// unlessPipe returns the path, or "" if it is not a regular file, and so can be read only once.
func unlessPipe(path string) string {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return ""
	}
	return path
}

// reload applies both files or neither. isAsked is true after SIGHUP, and makes it log the result even if nothing has changed.
func (r *rotation) reload(isAsked bool) {
	next, err := r.inForce.read(r.tokenFile, r.caFile)
	hasChanged := err == nil && !next.equal(r.inForce)
	if hasChanged {
		err = r.limits.SetCredentials(next.token, next.secure)
	}
	if err != nil {
		r.refuse(err, isAsked)
		return
	}
	r.inForce, r.failures = next, 0
	if hasChanged || isAsked {
		r.log.Info("reloaded", "token", r.tokenFile != "", "ca", r.caFile != "")
	}
}

// refuse counts a failed reload. It logs only the second failure in a row, or one after SIGHUP, because a file may be missing for
// a moment while an operator replaces it.
func (r *rotation) refuse(err error, isAsked bool) {
	const logged = 2
	if r.failures++; isAsked || r.failures == logged {
		r.failures = logged
		r.log.Error("cannot reload the token and the CA, so the old ones stay in force", "error", err, "hint", "correct the file")
	}
}
