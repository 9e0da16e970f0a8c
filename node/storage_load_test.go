package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/faults"
	"weir/internal/records"
	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/effort"
)

// restarts is one node that starts again and again with the same files.
type restarts struct {
	*testing.T
	config Config
}

func newRestarts(t *testing.T) *restarts {
	effort.Long(t)
	t.Parallel()
	r := &restarts{t, Config{Snapshot: filepath.Join(t.TempDir(), "snapshot"), PolicyFile: fileWith(t, "version: 1\n")}}
	r.config.Credentials.Secret = fileWith(t, NewSecret())
	return r
}

func (r *restarts) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *restarts) start() *Node {
	r.Helper()
	n, err := openAlone(r.T, r.config)
	r.must(err)
	return n
}

// crash ends the node when its change log is complete, but without a new snapshot.
func (r *restarts) crash(n *Node) {
	r.must(n.storage.snapshots.changes())
	r.must(n.Kill())
}

func (r *restarts) close(n *Node) { r.must(n.Close(r.Context())) }

// refusal returns why the node does not start.
func (r *restarts) refusal() string {
	r.Helper()
	_, err := openAlone(r.T, r.config)
	if _, ok := errors.AsType[*ConfigError](err); !ok {
		r.Fatalf("got %v, want a ConfigError", err)
	}
	return strings.ReplaceAll(err.Error(), r.config.Snapshot, "FILE")
}

// takesTheOnlyUnit reports whether a limit of one a day has admitted a request.
func (r *restarts) takesTheOnlyUnit(n *Node) bool {
	c := limiter.Checks{Limits: []policy.Limit{policy.NewLimit("a", 1, "1d")}}
	r.must(n.Limiter().Check(r.Context(), &c))
	return c.Allowed()
}

func (r *restarts) writeRecord(n *Node) {
	_, err := n.Cluster().RecordSync().Write(r.Context(), []records.Record{{Key: "acme"}})
	r.must(err)
}

var endings = map[string]func(*restarts, *Node){"stop": (*restarts).close, "crash": (*restarts).crash}

func TestNodeDoesNotStartUnderAnotherHashKey(t *testing.T) {
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			r := newRestarts(t)
			n := r.start()
			r.takesTheOnlyUnit(n)
			end(r, n)
			right := r.config.Credentials.Secret
			for _, r.config.Credentials.Secret = range []string{"", fileWith(t, NewSecret())} {
				same(t, "the error", r.refusal(), "snapshot: cannot use FILE, because its keys are hashed with another hash key. "+
					"To keep its counts, start the node with the --secret-file that it had before. "+
					"If the cluster is meant to have the present hash key, "+
					"move the file aside, which loses the counts and blocks that no other node has. "+
					"In an image without a shell, give --snapshot a new file name, which also leaves the overrides behind")
			}
			r.config.Credentials.Secret = right
			same(t, "admitted under the right secret", fmt.Sprint(r.takesTheOnlyUnit(r.start())), "false")
		})
	}
}

func TestEmptySnapshotOfAnotherHashKeyIsReplaced(t *testing.T) {
	r := newRestarts(t)
	n := r.start()
	r.writeRecord(n)
	r.close(n)
	r.config.Credentials.Secret = fileWith(t, NewSecret())
	n = r.start()
	same(t, "the fault", n.Cluster().Faults().Text(faults.Snapshot), "")
	same(t, "overrides", fmt.Sprint(n.Cluster().Records().Size(records.Overrides).Records), "1")
	r.takesTheOnlyUnit(n)
	r.close(n)
	same(t, "admitted after a restart", fmt.Sprint(r.takesTheOnlyUnit(r.start())), "false")
}

func TestNodeWithoutSeedsDoesNotStartWithoutItsRecords(t *testing.T) {
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			r := newRestarts(t)
			n := r.start()
			r.takesTheOnlyUnit(n)
			r.writeRecord(n)
			end(r, n)
			file := r.config.Snapshot + ".records"
			r.must(os.Remove(file))
			for range 2 {
				same(t, "the error", r.refusal(), "snapshot: FILE.records is gone, "+
					"which had the overrides, reported customers and history. "+
					"Put the file back. Otherwise create it as an empty file, or in an image without a shell "+
					"give --snapshot a new file name, which also leaves the counts behind; then run weir restore with your last backup")
			}
			r.must(os.WriteFile(file, nil, 0o600))
			same(t, "admitted with an empty file", fmt.Sprint(r.takesTheOnlyUnit(r.start())), "false")
		})
	}
}

func TestNodeWithSeedsFetchesLostRecords(t *testing.T) {
	r := newRestarts(t)
	seed, err := openAlone(t, Config{PolicyFile: r.config.PolicyFile, Credentials: r.config.Credentials})
	r.must(err)
	r.config.Join = []string{seed.Self().Gossip}
	r.config.Expect = 2
	n := r.start()
	r.writeRecord(n)
	r.close(n)
	r.must(os.Remove(r.config.Snapshot + ".records"))
	same(t, "overrides", fmt.Sprint(r.start().Cluster().Records().Size(records.Overrides).Records), "1")
}
