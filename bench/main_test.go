package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/internal/load"
	"weir/bench/internal/routes"
	"weir/policy/file"
)

func TestInvalidCommandsNameTheFlag(t *testing.T) {
	for args, want := range map[string]string{
		"":                                     `expected "load"`,
		"compare":                              "bench/run",
		"compare --only go --quick":            "bench/run",
		"load":                                 "--target",
		"load --target ftp://x:1":              `--target: the scheme "ftp"`,
		"load --target nowhere":                "--target: ",
		"load --target http://x --spread wide": "--spread: ",
		"load --target http://x --limit 7":     "--limit: ",
		"load --target http://x --callers nobody":             "--callers: ",
		"load --target http://x --batch 1001":                 "a batch of 1001",
		"load --target http://x --connections 0":              "at least one connection",
		"load --target http://x --duration 0s":                "takes some time",
		"load --target http://x --template /nowhere/body.txt": "--template: ",
		"load --target http://x --rate -1":                    "--rate",
	} {
		var out bytes.Buffer
		err := run(t.Context(), strings.Fields(args), &out, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, not %q", args, err, want)
		}
	}
}

func TestHelp(t *testing.T) {
	var out bytes.Buffer
	if err := run(t.Context(), []string{"load", "--help"}, &out, io.Discard); err != nil || !strings.Contains(out.String(), "--connections") {
		t.Errorf("%v: %s", err, out.String())
	}
}

func TestPolicyHasTheLimitsOfTheModel(t *testing.T) {
	p, warnings, err := file.Parse("policy.yaml", []byte(policyText))
	if err != nil || len(warnings) != 0 {
		t.Fatal(err, warnings)
	}
	for _, r := range []routes.Route{routes.Open, routes.Scarce, routes.Single, routes.Alone} {
		found, ok := p.Route(r.Name)
		if !ok || len(found.Buckets) != 1 {
			t.Fatalf("%s: %v", r.Name, found)
		}
		b := found.Buckets[0].Bucket
		if b.Rule.Limit() != r.Model.Limit || b.Rule.Window() != r.Model.Window {
			t.Errorf("%s: %d in %s, the model has %d in %s", r.Name, b.Rule.Limit(), b.Rule.Window(), r.Model.Limit, r.Model.Window)
		}
	}
}

// One limiter admits each key once, the other one admits too much.
func TestLoadVerifiesOtherLimiters(t *testing.T) {
	for _, c := range []struct {
		name     string
		admits   int
		verified bool
	}{{"right", 1, true}, {"too many", 2, false}} {
		t.Run(c.name, func(t *testing.T) {
			seen := make(map[string]int)
			var mu sync.Mutex
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				key, _ := io.ReadAll(r.Body)
				if seen[string(key)]++; seen[string(key)] > c.admits {
					w.WriteHeader(http.StatusTooManyRequests)
				}
			})}
			ended := make(chan error, 1)
			go func() { ended <- server.Serve(listener) }()
			defer func() {
				ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
				defer cancel()
				server.Shutdown(ctx)
				<-ended
			}()
			body := filepath.Join(t.TempDir(), "body")
			if err := os.WriteFile(body, []byte("key "+load.Placeholder), 0o600); err != nil {
				t.Fatal(err)
			}
			var out bytes.Buffer
			err = run(t.Context(), []string{"load", "--target", "http://" + listener.Addr().String() + "/take", "--template", body,
				"--admits", "1", "--window", "1h", "--keys", "5", "--fill", "--connections", "4", "--warmup", "0s", "--rate", "500", "--duration", "200ms"}, &out, io.Discard)
			var result load.Result
			if bad := json.Unmarshal(out.Bytes(), &result); bad != nil {
				t.Fatalf("%v: %s", bad, out.Bytes())
			}
			if (err == nil) != c.verified || result.Verified != c.verified || result.Admitted != int64(5*c.admits) {
				t.Errorf("%v: %+v", err, result)
			}
		})
	}
}

func TestLoadTestCompilesNoPeer(t *testing.T) {
	packages, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	if found := regexp.MustCompile(`.*(redis|gubernator|grpc|bench/compare).*`).FindAllString(string(packages), -1); found != nil {
		t.Errorf("the load test imports %q", found)
	}
}
