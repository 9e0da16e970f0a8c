package cli

import (
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"

	"go.yaml.in/yaml/v3"
)

const deployDir = "../docs/deploy/"

// deployment is the command, environment and time limit that a file gives to a node.
type deployment struct {
	what  string
	args  []string
	env   map[string]string
	grace time.Duration // from SIGTERM until SIGKILL
}

// start starts a single node on loopback, with test credentials instead of the files in /etc/weir. With the
// same environment, weir status needs no flags.
func (d deployment) start(t *testing.T, p *nodetest.Credentials) {
	t.Run(d.what, func(t *testing.T) {
		known := knownFlags(t)
		there := func(value string) string {
			return regexp.MustCompile(`/etc/weir/([a-z]+/)?`).ReplaceAllString(value, p.Dir+"/")
		}
		for name, value := range d.env {
			flag, ours := strings.CutPrefix(name, "WEIR_")
			if flag = strings.ReplaceAll(strings.ToLower(flag), "_", "-"); ours && !known[flag] {
				t.Errorf("%s: there is no flag --%s", name, flag)
			}
			t.Setenv(name, there(value))
		}
		var args []string
		for _, arg := range d.args {
			args = append(args, there(arg))
		}
		n, log := open(t, func(c *daemon.Config) {
			c.HTTP, c.Admin, c.Gossip, c.RPC = "", "", "", ""
			c.Advertise, c.Join, c.Expect, c.Snapshot = "", nil, 0, filepath.Join(t.TempDir(), "snapshot")
		}, args...)
		for line := range strings.Lines(log.String()) {
			if strings.Contains(line, "level=WARN") && !strings.Contains(line, "this node stood still") { // on a busy machine
				t.Error(line)
			}
		}
		if d.env != nil {
			_, port, _ := strings.Cut(n.Self().Admin, ":")
			t.Setenv("WEIR_ADMIN", strings.Replace(d.env["WEIR_ADMIN"], "8081", port, 1))
			if exit, _, says := command("status"); exit != exitOK {
				t.Errorf("weir status exits with %d: %s", exit, says)
			}
		}
		_, line, err := parseFlags(append([]string{"serve"}, args...), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if d.grace <= line.Serve.DrainTimeout {
			t.Errorf("SIGKILL comes after %s, but the node may take %s to stop", d.grace, line.Serve.DrainTimeout)
		}
	})
}

func TestDeploymentsStartWithoutWarnings(t *testing.T) {
	p := nodetest.NewCredentials(t)
	// The files have other names there.
	for name, from := range map[string]string{
		"cert.pem": p.Path("cert"), "key.pem": p.Path("cert"), "ca.pem": p.Path("ca"),
		"tls.crt": p.Path("cert"), "tls.key": p.Path("cert"), "ca.crt": p.Path("ca"),
		"policy.yaml": deployDir + "kubernetes/policy.yaml",
	} {
		data, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		p.Write(name, data)
	}
	inPod := pod(t, "weir.yaml")
	inPod.start(t, p)
	for _, patch := range []string{"tls/nodes.yaml", "envoy/nodes.yaml"} {
		patched := pod(t, patch)
		maps.Copy(patched.env, inPod.env)
		patched.grace = inPod.grace
		if patched.env["WEIR_ENVOY"] != "" {
			limits := fstest.MapFS{"limits.yaml": {Data: []byte(nodetest.ReadFile(t, deployDir+"kubernetes/envoy/limits.yaml"))}}
			dir := t.TempDir()
			if err := os.CopyFS(dir, limits); err != nil {
				t.Fatal(err)
			}
			patched.env["WEIR_ENVOY"], patched.env["WEIR_ENVOY_CONFIG"] = "127.0.0.1:0", dir
		}
		patched.start(t, p)
	}
	for _, d := range composed(t) {
		d.start(t, p)
	}
	service(t).start(t, p)
}

// pod returns the deployment in a manifest or patch for Kubernetes.
func pod(t *testing.T, manifest string) deployment {
	t.Helper()
	file, err := os.Open(deployDir + "kubernetes/" + manifest)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	fields := map[string]string{"metadata.name": "weir-0", "status.podIP": "192.0.2.7"}
	for documents := yaml.NewDecoder(file); ; {
		var object struct {
			Kind string
			Spec struct {
				Template struct {
					Spec struct {
						Grace      int `yaml:"terminationGracePeriodSeconds"`
						Containers []struct {
							Env []struct {
								Name, Value string
								ValueFrom   struct {
									FieldRef struct {
										FieldPath string `yaml:"fieldPath"`
									} `yaml:"fieldRef"`
								} `yaml:"valueFrom"`
							}
						}
					}
				}
			}
		}
		if err := documents.Decode(&object); err != nil {
			t.Fatal(manifest, err) // EOF if there is no StatefulSet
		}
		if object.Kind != "StatefulSet" {
			continue
		}
		spec := object.Spec.Template.Spec
		d := deployment{what: "kubernetes " + manifest, env: map[string]string{}, grace: time.Duration(spec.Grace) * time.Second}
		for _, v := range spec.Containers[0].Env {
			d.env[v.Name] = v.Value + fields[v.ValueFrom.FieldRef.FieldPath]
		}
		return d
	}
}

// composed returns the deployment of each node with Compose.
func composed(t *testing.T) (all []deployment) {
	t.Helper()
	data, err := os.ReadFile(deployDir + "compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var project struct {
		Services map[string]struct {
			Grace       string `yaml:"stop_grace_period"`
			Environment map[string]string
		}
	}
	if err := yaml.Unmarshal(data, &project); err != nil {
		t.Fatal(err)
	}
	for name, s := range project.Services {
		if s.Environment["WEIR_NAME"] == "" {
			continue // Prometheus
		}
		grace, err := time.ParseDuration(s.Grace)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, deployment{what: "compose " + name, env: s.Environment, grace: grace})
	}
	if len(all) != 3 {
		t.Errorf("%d nodes, want 3", len(all))
	}
	return all
}

// service returns the deployment with systemd, with all optional settings.
func service(t *testing.T) deployment {
	t.Helper()
	unit, err := os.ReadFile(deployDir + "weir.service")
	if err != nil {
		t.Fatal(err)
	}
	grace := regexp.MustCompile(`(?m)^TimeoutStopSec=(\d+)$`).FindSubmatch(unit)
	command := regexp.MustCompile(`(?m)^ExecStart=/usr/bin/weir serve(.*)$`).FindSubmatch(unit)
	if grace == nil || command == nil {
		t.Fatalf("no TimeoutStopSec or no ExecStart in\n%s", unit)
	}
	seconds, err := time.ParseDuration(string(grace[1]) + "s")
	if err != nil {
		t.Fatal(err)
	}
	settings, err := os.ReadFile(deployDir + "weir.env")
	if err != nil {
		t.Fatal(err)
	}
	// Operators read the file into their shell.
	shell := exec.Command("/bin/sh", "-c", "set -a; "+regexp.MustCompile(`(?m)^#([A-Z_]+=)`).ReplaceAllString(string(settings), "$1")+"\nenv")
	shell.Env = []string{}
	out, err := shell.Output()
	if err != nil {
		t.Fatal(err)
	}
	d := deployment{what: "systemd", args: strings.Fields(string(command[1])), env: map[string]string{}, grace: seconds}
	for _, m := range regexp.MustCompile(`(?m)^((?:WEIR|GO)[A-Z_]+)=(.*)$`).FindAllStringSubmatch(string(out), -1) {
		d.env[m[1]] = m[2]
	}
	return d
}

// A port that Docker publishes leads to the container's own address, so loopback would not answer.
func TestLinesForDockerRunStartANodeThatDecides(t *testing.T) {
	dir := filepath.Dir(writeLimits(t, proxyPolicy))
	lines := regexp.MustCompile(`docker run .*-p 127\.0\.0\.1:8080:8080 .*"weir:\$VERSION"(.*)`)
	for _, file := range []string{deployDir + "Dockerfile", "../docs/operations.md"} {
		text := regexp.MustCompile(`\\\n#?`).ReplaceAllString(nodetest.ReadFile(t, file), "")
		var limits []string
		for _, line := range lines.FindAllStringSubmatch(text, -1) {
			args := strings.Fields(strings.NewReplacer("/etc/weir", dir, "/var/lib/weir", t.TempDir()).Replace(line[1]))
			n, _ := open(t, func(c *daemon.Config) {
				same(t, line[0], c.HTTP, ":8080")
				c.HTTP, c.Admin, c.Gossip, c.RPC = "", "", "", ""
			}, args...)
			_, answer, _ := command("decide", "--json", "--http", n.Self().HTTP, "--path", "/users/@me", "--account", "1")
			limits = append(limits, regexp.MustCompile(`"bucket":"(global|pages)","allowed":true`).FindString(answer))
		}
		same(t, file, strings.Join(limits, " "), `"bucket":"global","allowed":true "bucket":"pages","allowed":true`)
	}
}
