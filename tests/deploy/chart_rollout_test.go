package deploy

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/kustomize/api/resource"
)

const rolloutToken = "a-token-for-all-of-this-test"

var monthStarts = (time.Now().UTC().Day()+13)%28 + 1

// processPods runs the chart's containers as processes on loopback. Each has a directory in place of its file system.
type processPods struct {
	*workspace
	network string // the first three bytes of the pods' addresses
	specs   [3]core.PodSpec
	running [3]*exec.Cmd
}

func newProcessPods(t *testing.T) *processPods {
	if out, err := buildWeir(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	p := &processPods{workspace: &workspace{t: t, dir: t.TempDir()}, network: fmt.Sprintf("127.%d.%d", 220+rand.IntN(30), rand.IntN(250))}
	p.run(binary + " secret new > secret; echo admin " + rolloutToken + " > tokens")
	p.env = append(os.Environ(), "no_proxy=*")
	return p
}

func (p *processPods) at(pod, port int) string {
	return fmt.Sprintf("%s.%d:%d", p.network, pod+1, port)
}

// mount writes the ConfigMaps of a pod below its root, with the links and hidden entries that a kubelet creates.
func (p *processPods) mount(root string, spec core.PodSpec, objects []*resource.Resource) {
	for _, mount := range spec.Containers[0].VolumeMounts {
		dir := filepath.Join(root, mount.MountPath)
		p.run("mkdir -p " + dir)
		at := slices.IndexFunc(spec.Volumes, func(v core.Volume) bool { return v.Name == mount.Name })
		if at < 0 || spec.Volumes[at].ConfigMap == nil {
			continue
		}
		version := fmt.Sprint("..", rand.Int())
		p.run("mkdir " + dir + "/" + version)
		files := find[core.ConfigMap](p.t, objects, "ConfigMap", spec.Volumes[at].ConfigMap.Name).Data
		for name, text := range files {
			p.write(filepath.Join(dir, version, name), text)
		}
		p.run(fmt.Sprintf("cd %s; ln -s %s ..new; mv -T ..new ..data", dir, version))
		for name := range files {
			p.run(fmt.Sprintf("ln -sf ..data/%s %s/", name, dir))
		}
	}
}

// replace gives a pod the chart's spec and new mounts, and starts it. Its volume stays.
func (p *processPods) replace(pod int, objects []*resource.Resource) {
	p.stop(pod)
	root := fmt.Sprint(pod)
	p.specs[pod] = decode(p.t, objects).set.Spec.Template.Spec
	p.run("rm -rf " + root + "/etc")
	p.mount(root, p.specs[pod], objects)
	p.run("cp secret tokens " + root + "/etc/weir/secrets")
	p.launch(pod)
}

// launch starts the container of a pod with the variables of its spec. Flags replace those that name addresses.
func (p *processPods) launch(pod int) {
	c := p.command(binary, "--name", fmt.Sprint("weir-", pod), "--join", p.at(0, 7946)+","+p.at(1, 7946)+","+p.at(2, 7946),
		"--http", p.at(pod, 8080), "--admin", p.at(pod, 8081), "--gossip", p.at(pod, 7946), "--rpc", p.at(pod, 7947),
		"--drain-delay", "0s", "--forward-timeout", "5s")
	c.Env = nil
	for _, v := range p.specs[pod].Containers[0].Env {
		if filepath.IsAbs(v.Value) {
			v.Value = fmt.Sprint(pod, v.Value)
		}
		if v.ValueFrom == nil {
			c.Env = append(c.Env, v.Name+"="+v.Value)
		}
	}
	c.Stderr = p.t.Output()
	if err := c.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.running[pod] = c
	p.t.Cleanup(func() {
		_ = c.Process.Kill() // an error means that it has ended already
		_ = c.Wait()
	})
}

func (p *processPods) stop(pod int) {
	if c := p.running[pod]; c != nil {
		if err := c.Process.Signal(syscall.SIGTERM); err != nil {
			p.t.Fatal(err)
		}
		if err := c.Wait(); err != nil {
			p.t.Fatal(err)
		}
	}
}

// awaitReady waits until all pods are ready, and have their partitions. A StatefulSet leaves minReadySeconds for that.
func (p *processPods) awaitReady() {
	var urls string
	for pod := range p.running {
		p.eventually("the pod is ready", func() bool { return answersOK("http://" + p.at(pod, 8080) + "/readyz") })
		urls += " http://" + p.at(pod, 8081) + "/v1/cluster"
	}
	const settled = `(map(.epoch) | unique | length) == 1 and all(.transfers.moving == 0 and all(.members[]; .state == "active"))`
	p.eventually("the pods agree, and no partition moves", func() bool {
		return p.run("curl -sS -H 'Authorization: Bearer "+rolloutToken+"'"+urls+" | jq -s '"+settled+"'") == "true\n"
	})
}

// used counts a search of acme at a pod, and returns what acme has then used of its month.
func (p *processPods) used(pod int, prefix string) string {
	const request = `{"method": "GET", "path": "/search", "caller": {"account": "acme"}}`
	call := fmt.Sprintf("curl -sS http://%s%s/v1/decide -H 'Authorization: Bearer %s' --json '%s'", p.at(pod, 8080), prefix, rolloutToken, request)
	return strings.TrimSpace(p.run(call + ` | jq '.buckets[]? | select(.bucket == "monthly") | .used'`))
}

// passesCheck reports whether the command of the check job succeeds.
func (p *processPods) passesCheck(objects []*resource.Resource) bool {
	spec := find[batch.Job](p.t, objects, "Job", "weir-check").Spec.Template.Spec
	root := fmt.Sprint("check", rand.Int())
	p.mount(root, spec, objects)
	c := p.command(binary, spec.Containers[0].Args...)
	c.Dir = filepath.Join(p.dir, root, spec.Containers[0].WorkingDir)
	c.Stderr = p.t.Output()
	return c.Run() == nil
}

// helmTest runs the script of "helm test" against a pod.
func (p *processPods) helmTest(pod int, objects []*resource.Resource) (output string, passed bool) {
	container := find[core.Pod](p.t, objects, "Pod", "weir-test").Spec.Containers[0]
	line := slices.Clone(container.Command)
	line[2] = strings.Replace(line[2], "/etc/weir/token", p.write("token", rolloutToken), 1)
	c := p.command(line[0], line[1:]...)
	c.Env = append(slices.Clip(c.Env), fmt.Sprint("KEY=", rand.Int()))
	for _, v := range container.Env {
		if v.ValueFrom == nil {
			c.Env = append(c.Env, v.Name+"="+strings.Replace(v.Value, "weir:8080", p.at(pod, 8080), 1))
		}
	}
	out, err := c.CombinedOutput()
	return string(out), err == nil
}

// chartWith renders the chart with these files of docs/namespaces.md. The first application has a route in default.yaml.
// The month has begun about two weeks ago, so it does not end during the test.
func chartWith(p *processPods, names ...string) []*resource.Resource {
	const page = "../namespaces.md"
	day := fmt.Sprint(monthStarts)
	first := strings.Replace(blockOf(p.t, page, "default.yaml"), "period: month", "period: month, starts: "+day, 1)
	flags := []string{"--set-file=policy=" + p.write("default.yaml", first+"routes: {GET /search: [monthly]}\n")}
	for _, name := range names {
		flags = append(flags, "--set-file=policies."+name+"="+p.write(name+".yaml", blockOf(p.t, page, name+".yaml")))
	}
	return template(p.t, flags...)
}

func TestFirstNamespaceKeepsCountsAndOldPods(t *testing.T) {
	p := newProcessPods(t)
	before, after, later := chartWith(p), chartWith(p, "shop"), chartWith(p, "shop", "blog")
	for pod := range 3 {
		p.replace(pod, before)
	}
	p.awaitReady()
	used := 0
	expect := func(what string, pod int, prefix string) {
		t.Helper()
		used++
		sameYAML(t, what, p.used(pod, prefix), fmt.Sprintf(`"%d"`, used))
	}
	expect("before", 0, "")

	sameYAML(t, "the check passes", p.passesCheck(after), "true")
	for pod := range 3 {
		p.mount(fmt.Sprint(pod), p.specs[pod], after) // Helm changes the ConfigMaps at once
	}
	p.stop(0) // its container restarts with the old spec
	p.launch(0)
	p.awaitReady()
	for _, next := range []int{2, 1, 0} {
		for pod := range 3 {
			expect("during the upgrade", pod, "")
		}
		p.replace(next, after)
		p.awaitReady()
		expect("the shop at a new pod", next, "/ns/shop")
	}

	for pod := range 3 {
		p.mount(fmt.Sprint(pod), p.specs[pod], later)
	}
	p.eventually("helm test passes", func() bool {
		output, passed := p.helmTest(1, later)
		return passed && strings.Count(output, "\n"+`{"allowed":false`) == 2 // once in each namespace
	})
	expect("the blog without a restart", 1, "/ns/blog")
}

func TestCheckJobReadsAllPoliciesTogether(t *testing.T) {
	p := newProcessPods(t)
	shop := "--set-file=policies.shop=" + p.write("shop.yaml", blockOf(t, "../namespaces.md", "shop.yaml"))
	withMonthly := "--set-file=policy=" + p.write("default.yaml", blockOf(t, "../namespaces.md", "default.yaml"))
	sameYAML(t, "good files", p.passesCheck(template(t, shop, withMonthly)), "true")
	sameYAML(t, "without the shared bucket", p.passesCheck(template(t, shop)), "false")
	sameYAML(t, "beside a broken file", p.passesCheck(template(t, shop, withMonthly, "--set=policies.blog=version")), "false")
}
