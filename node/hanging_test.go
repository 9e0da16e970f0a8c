//go:build unix

package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/internal/faults"
	"weir/tests/kit/effort"
)

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("waited in vain: ", what)
		}
	}
}

func replaceFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.WriteFile(path+".new", []byte(text), 0o600), os.Rename(path+".new", path)); err != nil {
		t.Fatal(err)
	}
}

// hang makes reads of a file wait, until mend is called or the test ends.
func hang(t *testing.T, path string) (mend func()) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err := errors.Join(err, syscall.Mkfifo(path+".pipe", 0o600)); err != nil {
		t.Fatal(err)
	}
	pipe, err := os.OpenFile(path+".pipe", os.O_RDWR, 0)
	if err := errors.Join(err, os.Rename(path+".pipe", path)); err != nil {
		t.Fatal(err)
	}
	mend = sync.OnceFunc(func() {
		replaceFile(t, path, string(text))
		_, err := pipe.Write(text)
		same(t, "mending", fmt.Sprint(errors.Join(err, pipe.Close())), "<nil>")
	})
	t.Cleanup(mend)
	return mend
}

// tokensFront shows its tokens, and is overloaded on demand.
type tokensFront struct {
	lateFront
	tokens     atomic.Value
	overloaded atomic.Bool
}

func (f *tokensFront) Close(context.Context) error   { return nil }
func (f *tokensFront) Overloaded(time.Duration) bool { return f.overloaded.Load() }

func (f *tokensFront) SetTokens(file []byte) error {
	f.tokens.Store(string(file))
	return nil
}

func TestHangingFileIsAFaultAndHoldsUpNothingElse(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	dir := t.TempDir()
	front := new(tokensFront)
	c := Config{
		PolicyFile:  filepath.Join(dir, "policy"),
		Credentials: CredentialFiles{Secret: filepath.Join(dir, "secret"), Tokens: filepath.Join(dir, "tokens")},
		Front:       func(*Node) Front { return front },
	}
	replaceFile(t, c.PolicyFile, "version: 1\nbuckets: {a: {limit: 1, window: 1s}}\n")
	replaceFile(t, c.Credentials.Secret, NewSecret())
	replaceFile(t, c.Credentials.Tokens, "old")
	n, err := openAlone(t, c)
	if err != nil {
		t.Fatal(err)
	}
	board := n.cluster.Faults()
	mendPolicy := hang(t, c.PolicyFile)
	hang(t, c.Credentials.Secret)
	for kind, path := range map[faults.Kind]string{faults.Policy: c.PolicyFile, faults.Credentials: c.Credentials.Secret} {
		eventually(t, "a fault for "+path, func() bool { return board.Has(kind) })
		same(t, "fault", board.Text(kind), "cannot read "+path+" within 4s, and goes on with what it read last. Fix the disk or the mount")
	}
	_, err = n.ReloadPolicy()
	same(t, "reload", fmt.Sprint(err), "this node "+board.Text(faults.Policy))
	n.Reload()
	same(t, "reloads of the policy", fmt.Sprint(n.limiter.Engine().Reloads.Applied.Load()), "0")

	front.overloaded.Store(true)
	replaceFile(t, c.Credentials.Tokens, "new")
	eventually(t, "another fault comes", func() bool { return board.Has(faults.Overloaded) })
	eventually(t, "another file is reloaded", func() bool { return front.tokens.Load() == "new" })
	front.overloaded.Store(false)
	mendPolicy()
	eventually(t, "both faults go", func() bool { return !board.Has(faults.Overloaded) && !board.Has(faults.Policy) })
	same(t, "the secret still hangs", fmt.Sprint(board.Has(faults.Credentials)), "true")
	same(t, "stopping", fmt.Sprint(n.Close(t.Context())), "<nil>")
}
