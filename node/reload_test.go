package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/faults"
	"weir/policy/file"
)

func TestReloadPolicyNeedsAFile(t *testing.T) {
	n, err := openAlone(t, Config{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.ReloadPolicy(); err == nil {
		t.Error("a node without a policy file reloads its policy")
	}
	if faults := n.cluster.Faults().List(); len(faults) > 0 {
		t.Errorf("the policy in force counts as refused: %v", faults)
	}
}

// The node refuses an invalid policy once, and keeps the last one. A file that is replaced may
// be missing for a moment. If it stays away, the node reports it once, and reads it again when
// it is back.
func TestPolicyFileIsReadWhenItChanges(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "policy.yaml")
	write := func(limit string) {
		t.Helper()
		if err := os.WriteFile(path, []byte("version: 1\nbuckets: {a: {limit: "+limit+", window: 1s}}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("1")
	n, err := openAlone(t, Config{})
	if err != nil {
		t.Fatal(err)
	}
	policy := n.newPolicyReloader(Config{PolicyFile: path, Policy: n.limiter.Policy()}, nil)
	looks := func(times int, want string) {
		t.Helper()
		for range times {
			_, _ = policy.reload(false)
		}
		r := &n.limiter.Engine().Reloads
		now := fmt.Sprintf("%d applied, %d refused", r.Applied.Load(), r.Refused.Load())
		if n.cluster.Faults().Has(faults.Policy) {
			now += ", a fault"
		}
		same(t, "reads", now, want)
	}
	looks(2, "1 applied, 0 refused")
	write("none")
	looks(2, "1 applied, 1 refused, a fault")
	write("1") // as it was
	looks(2, "2 applied, 1 refused")
	if err := os.Rename(path, path+".away"); err != nil {
		t.Fatal(err)
	}
	looks(1, "2 applied, 1 refused")
	looks(3, "2 applied, 2 refused, a fault")
	if err := os.Rename(path+".away", path); err != nil {
		t.Fatal(err)
	}
	looks(2, "3 applied, 2 refused")
}

// A certificate may be refused because it begins tomorrow.
func TestRefusedFilesAreAppliedWhenTheyBecomeValid(t *testing.T) {
	valid, applied, refused := false, 0, 0
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r := &reloader{
		read: func() (map[string][]byte, error) { return readFiles(map[string]string{"certificate": path}) },
		apply: func(map[string][]byte) ([]file.Problem, error) {
			if !valid {
				return nil, errors.New("not valid yet")
			}
			applied++
			return nil, nil
		},
		refuse: func(string) { refused++ },
	}
	for range 3 {
		_, _ = r.reload(false)
	}
	valid = true
	for range 3 {
		_, _ = r.reload(false)
	}
	same(t, "reloads", fmt.Sprintf("%d applied, %d refused", applied, refused), "1 applied, 1 refused")
}

func TestInvalidPolicyIsParsedOnce(t *testing.T) {
	source, parsed, refused := "a", 0, 0
	r := reloader{
		read: func() (map[string][]byte, error) { return map[string][]byte{"": []byte(source)}, nil },
		apply: func(map[string][]byte) ([]file.Problem, error) {
			parsed++
			return nil, file.Errors{{Text: "invalid"}}
		},
		refuse: func(string) { refused++ },
	}
	for _, source = range []string{"a", "a", "a", "b", "b", "b"} {
		_, _ = r.reload(false)
	}
	same(t, "parsed and refused", fmt.Sprint(parsed, refused), "2 2")
}

func TestHalfWrittenFileIsNotApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var applied []string
		r := reloader{
			read: func() (map[string][]byte, error) { // an editor adds a piece every 200 ms
				const whole = "abcdef"
				pieces := 1 + int(time.Since(began)/(200*time.Millisecond))
				return map[string][]byte{"": []byte(whole[:min(pieces, len(whole))])}, nil
			},
			apply: func(files map[string][]byte) ([]file.Problem, error) {
				applied = append(applied, fmt.Sprint(string(files[""]), " at ", time.Since(began)))
				return nil, nil
			},
		}
		_, _ = r.reload(true)
		time.Sleep(300 * time.Millisecond)
		for range 3 {
			_, _ = r.reload(false)
			time.Sleep(checkEvery)
		}
		same(t, "applied", fmt.Sprint(applied), "[a at 0s abcdef at 2.8s]")
	})
}
