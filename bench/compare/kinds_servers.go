package main

// This file starts the servers of the part kinds, and sends them the load of a feature.

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/valyala/fasthttp"

	"weir/bench/compare/internal/features"
	"weir/bench/compare/internal/process"
	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	"weir/bench/internal/report"
)

// featureServers are the servers of one build for one group of features.
type featureServers struct {
	*comparison
	name     string // name says which build this is.
	build    string
	group    features.Group
	policies string // policies is the folder with the files of [features.Policies].

	// byPolicy has the running clusters. Their hosts are the addresses of the group's interface.
	byPolicy map[string]*target
	// cleanups stop the servers, and close the callers.
	cleanups []func()
}

func (s *featureServers) stop() {
	for _, cleanup := range s.cleanups {
		cleanup()
	}
}

// refuses reports whether the build finds an error in a policy.
func (s *featureServers) refuses(policy string) (bool, error) {
	err := exec.CommandContext(s.ctx, s.build, "policy", "check", filepath.Join(s.policies, policy)).Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return true, nil
	}
	return false, err
}

// startAll starts the cluster of each feature in the group.
func (s *featureServers) startAll() error {
	for _, f := range s.group.Features {
		if _, err := s.serving(f.Policy); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	return nil
}

// serving returns the cluster with a policy, which it starts if necessary.
func (s *featureServers) serving(policy string) (*target, error) {
	if t, isRunning := s.byPolicy[policy]; isRunning {
		return t, nil
	}
	t, err := s.startNodes(policy)
	if err != nil {
		return nil, err
	}
	s.cleanups = append(s.cleanups, t.stop)
	if s.byPolicy == nil {
		s.byPolicy = make(map[string]*target)
	}
	s.byPolicy[policy] = t
	if s.group.Interface == features.Proxy {
		return t, s.addProxy(t)
	}
	return t, nil
}

// startNodes starts a cluster with --snapshot, which also serves forward auth or Envoy's port if the group needs that.
func (s *featureServers) startNodes(policy string) (*target, error) {
	directory, err := os.MkdirTemp(s.directory, "")
	if err != nil {
		return nil, err
	}
	// Two clusters saturate the cores, and a node that waits for a core must not be taken for dead.
	flags := []string{"--snapshot", filepath.Join(directory, nodeName), "--forward-timeout", "2s"}
	if s.group.Interface == features.ForwardAuth {
		flags = append(flags, "--forward-auth")
	}
	p := programs{weir: s.build}
	var envoyPorts []string
	if s.group.Interface == features.Envoy {
		flags = append(flags, "--envoy-config", filepath.Join(s.policies, features.EnvoyConfig))
		p.startNode = func(_ int, name string, at process.Addresses, args ...string) (*process.Process, error) {
			envoyPorts = append(envoyPorts, at.Envoy)
			return process.StartNode(s.build, name, at, append(args, "--envoy", at.Envoy)...)
		}
	}
	t, err := p.startWeir(s.ctx, s.group.Nodes, filepath.Join(s.policies, policy), flags...)
	if err == nil && envoyPorts != nil {
		t.hosts = envoyPorts
	}
	return t, err
}

// addProxy puts weir proxy between the callers and an application. Its CPU time then counts as that of a server.
// It fails closed, so that a request without a decision is a wrong answer.
func (s *featureServers) addProxy(t *target) error {
	application, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	s.cleanups = append(s.cleanups, func() { application.Close() })
	go fasthttp.Serve(application, features.Application) // it returns when the listener is closed
	free, err := process.FreeAddresses(1)
	if err != nil {
		return err
	}
	proxy, err := process.Start("weir proxy", "weir proxy ready", s.build, "proxy", "--nodes", strings.Join(t.hosts, ","),
		"--listen", free[0].HTTP, "--to", "http://"+application.Addr().String(), "--trusted-hops", "1", "--when-away", "closed")
	if err != nil {
		return err
	}
	t.processes = append(t.processes, proxy)
	t.hosts = []string{free[0].HTTP}
	return proxy.AwaitReady(patience)
}

// featureLoad is the load of one feature on one build.
type featureLoad struct {
	*featureServers
	feature features.Feature
	servers *target
	callers load.Lasting
	// results has one for each turn so far.
	results []*load.Result
}

func (s *featureServers) newLoad(f features.Feature) (*featureLoad, error) {
	servers, err := s.serving(f.Policy)
	if err != nil {
		return nil, err
	}
	l := &featureLoad{featureServers: s, feature: f, servers: servers}
	l.callers.Connect = func(worker int) (load.Caller, error) {
		return f.Connect(s.group.Interface, servers.hosts[worker%len(servers.hosts)], worker)
	}
	s.cleanups = append(s.cleanups, l.callers.Close)
	return l, nil
}

func (l *featureLoad) run(schedule turns.Schedule, fill bool) (*load.Result, error) {
	through := l.group.Interface
	return load.Run(l.ctx, load.Config{
		Dial: l.callers.Dial, Connections: through.Connections(), Batch: through.Batch(), CPU: l.servers.cpu,
		Spread: load.Uniform, Keys: features.Keys, Fill: fill, Warmup: schedule.Warmup, Duration: schedule.Length,
	})
}

// record keeps the result of a turn.
func (l *featureLoad) record(result *load.Result) {
	l.results = append(l.results, result)
	l.report.AddRun(fmt.Sprintf("%s, %s, %s", l.name, l.group, l.feature.Name), result)
}

// cpuPerDecision returns the servers' CPU time for one decision in microseconds. A run's call is a whole script.
func (l *featureLoad) cpuPerDecision() report.Sample {
	return cpuPerDecision(l.results).Scaled(1 / float64(l.feature.Decisions))
}
