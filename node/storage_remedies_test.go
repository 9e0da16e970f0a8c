package node

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/faults"
	"weir/internal/records"
	"weir/internal/storage/backupfile"
	"weir/tests/kit/effort"
)

// The tests of tests/system follow the advice about owners and about a file from before the secret.
func TestFaultNamesFirstTheRemedyThatKeepsTheData(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const (
		snapshot  = "cannot use its snapshot FILE (CAUSE), and saves nothing over it. "
		lose      = "move the file aside, which loses the counts and blocks that no other node or backup has; the node then saves again"
		overrides = "cannot use its records in FILE.records (CAUSE), and saves nothing over them. " +
			"It has only the overrides that other nodes send. "
		loseThose = "move the file aside, which loses the overrides that no other node or backup has; the node then saves again"
		otherwise = " (to keep the changes since its start, restart one node at a time, " +
			"or on a single node run weir backup before and weir restore afterwards). Otherwise "
		release = "Restart the node with the release that wrote the file" + otherwise
		disk    = "Fix the file or the disk, and restart the node" + otherwise
	)
	edit := func(suffix string, change func(content []byte) []byte) func(*Config) error {
		return func(c *Config) error {
			content, err := os.ReadFile(c.Snapshot + suffix)
			if err != nil {
				return err
			}
			return os.WriteFile(c.Snapshot+suffix, change(content), 0o600)
		}
	}
	replaceByFolder := func(suffix string) func(*Config) error {
		return func(c *Config) error {
			if err := os.Remove(c.Snapshot + suffix); err != nil {
				return err
			}
			return os.Mkdir(c.Snapshot+suffix, 0o700)
		}
	}
	for name, tt := range map[string]struct {
		spoil       func(*Config) error
		kind        faults.Kind
		cause, want string
	}{
		"damage to the mark of the hash key": {
			edit("", func(b []byte) []byte { b[20]++; return b }),
			faults.Snapshot, "damaged snapshot: the checksum is wrong",
			snapshot + "If you have an intact copy of the snapshot, stop the node, put the copy there and start it" + otherwise + lose +
				". If no other node has them, restart it after that, and run weir restore with your last backup",
		},
		"newer snapshot": {
			edit("", func(b []byte) []byte { b[11] = 9; return b }),
			faults.Snapshot, "the file has version 9, this node reads version 2 or 3", snapshot + release + lose,
		},
		"damaged snapshot": {
			edit("", func(b []byte) []byte { return b[:7] }),
			faults.Snapshot, "damaged snapshot: 7 bytes",
			snapshot + "If you have an intact copy of the snapshot, stop the node, put the copy there and start it" + otherwise + lose +
				". If no other node has them, restart it after that, and run weir restore with your last backup",
		},
		"a backup": {
			edit("", func([]byte) []byte {
				var file bytes.Buffer
				_ = backupfile.NewWriter(&file, backupfile.Head{}).Close(backupfile.End{}) // a buffer takes everything
				return file.Bytes()
			}),
			faults.Snapshot, "it is a backup, not a snapshot",
			snapshot + "Move the file aside, restart the node so that it saves again, and run weir restore with the file",
		},
		"unreadable changes": {
			replaceByFolder(".changes"),
			faults.Snapshot, "cannot read FILE.changes: is a directory",
			snapshot + disk + "move only FILE.changes aside and restart the node, " +
				"which loses the latest counts unless another node has them",
		},
		"newer records": {
			edit(".records", func([]byte) []byte { return []byte("weir records 2\n") }),
			faults.Records, "it has version 2, and this release reads version 1", overrides + release + loseThose,
		},
		"stale records": {
			func(c *Config) error {
				return os.Chtimes(c.Snapshot+".records", time.Time{}, time.Date(1998, 5, 1, 0, 0, 0, 0, time.UTC))
			},
			faults.Records, "it was last used on 1998-05-01, so it may bring back removed overrides",
			overrides + "If the whole cluster was down since then, touch the file and restart the node" + otherwise + loseThose,
		},
		"unreadable records": {replaceByFolder(".records"), faults.Records, "is a directory", overrides + disk + loseThose},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			config := Config{Snapshot: filepath.Join(dir, "snapshot"), Credentials: CredentialFiles{Secret: filepath.Join(dir, "secret")}}
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			must(os.WriteFile(config.Credentials.Secret, []byte(NewSecret()), 0o600))
			n, err := openAlone(t, config)
			must(err)
			_, err = n.Cluster().Records().Write([]records.Record{{Key: "acme"}}, 1)
			must(err)
			must(n.Close(t.Context()))
			must(tt.spoil(&config))
			n, err = Open(t.Context(), config)
			must(err)
			got := strings.ReplaceAll(n.Cluster().Faults().Text(tt.kind), config.Snapshot, "FILE")
			same(t, "the fault", got, strings.Replace(tt.want, "CAUSE", tt.cause, 1))
			_ = n.Kill() // it fails while the records cannot be saved
		})
	}
}

func TestFaultOfASaveNamesItsCause(t *testing.T) {
	s := stubSnapshots("/var/lib/weir/snapshot", nil)
	for cause, want := range map[syscall.Errno]string{
		syscall.ENOSPC: "Fix the disk or free some space",
		syscall.ENOENT: "Create the folder /var/lib/weir again",
		syscall.EACCES: "Make the user " + userName() + " the owner of all files /var/lib/weir/snapshot*, " +
			"and let it read and write them and their folder",
	} {
		_, remedy, _ := strings.Cut(s.describe(&fs.PathError{Op: "open", Path: s.path + ".tmp", Err: cause}), "are lost. ")
		same(t, cause.Error(), remedy, want+"; the node tries again every 30s")
	}
}
