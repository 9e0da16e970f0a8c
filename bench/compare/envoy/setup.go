package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/bench/compare/internal/process"
	"weir/bench/internal/load"
)

// setup is a running Envoy with a rate limit service.
type setup struct {
	network string
	service []*process.Process // weir's nodes, or Redis and the original
	envoy   *process.Process
}

// The networks of the two sides. Each replaces 127.0.0. in Envoy's configuration, so that its ports are free.
const (
	weirNetwork     = "127.9.9."
	originalNetwork = "127.9.8."
)

// startTimeout is how long a process may take to become ready. The test raises it.
var startTimeout = 30 * time.Second

func (s *setup) address(host, port int) string { return fmt.Sprintf("%s%d:%d", s.network, host, port) }

// add waits for a process of the service that has just been started.
func (s *setup) add(p *process.Process, err error) error {
	if err != nil {
		return err
	}
	s.service = append(s.service, p)
	return p.AwaitReady(startTimeout)
}

// configRoot is the folder in which both sides find envoy/config.
const configRoot = "bench/compare"

func (s *setup) startWeir(nodes int) error {
	for i := 1; i <= nodes; i++ {
		at := process.Addresses{HTTP: s.address(i, 8080), Admin: s.address(i, 8081), Gossip: s.address(i, 7946), RPC: s.address(i, 7947)}
		flags := []string{"--envoy", s.address(i, 8082), "--envoy-config", configRoot + "/envoy/config"}
		if i > 1 {
			flags = append(flags, "--join", s.address(1, 7946))
		}
		if err := s.add(process.StartNode("bin/weir", fmt.Sprint("weir-", i), at, flags...)); err != nil {
			return err
		}
	}
	return nil
}

// startOriginal starts instances of envoyproxy/ratelimit, and one Redis that neither saves nor replicates.
// They inherit further settings from the environment.
func (s *setup) startOriginal(instances int) error {
	err := s.add(process.Start("Redis", "Ready to accept", "redis-server", "--bind", s.network+"1", "--save", ""))
	for i := 1; i <= instances && err == nil; i++ {
		host := fmt.Sprint(s.network, i)
		err = s.add(process.Start("the original", "Listening for gRPC", "env",
			"HOST="+host, "DEBUG_HOST="+host, "GRPC_HOST="+host, "GRPC_PORT=8082", "USE_STATSD=false", "DISABLE_STATS=true",
			"RUNTIME_ROOT="+configRoot, "RUNTIME_SUBDIRECTORY=envoy", "RUNTIME_WATCH_ROOT=false",
			"REDIS_SOCKET_TYPE=tcp", "REDIS_URL="+s.address(1, 6379), "bin/service_cmd"))
	}
	return err
}

// floodFilters would refuse the load, which has one address.
var floodFilters = regexp.MustCompile(`(?s)- name: each_address.*- name: ratelimit`)

// startEnvoy starts Envoy with the documented configuration.
// It sends a descriptor for each key, with the request's path as the value.
func (s *setup) startEnvoy(timeout time.Duration, keys ...string) error {
	documented, err := os.ReadFile("docs/proxies/envoy.yaml")
	if err != nil {
		return err
	}
	var descriptors []string
	for _, key := range keys {
		descriptors = append(descriptors, `{actions: [{request_headers: {header_name: ":path", descriptor_key: `+key+`}}]}`)
	}
	config := regexp.MustCompile(`rate_limits:(\s+- actions.*)+`).ReplaceAllString(string(documented), "rate_limits: ["+strings.Join(descriptors, ", ")+"]")
	config = floodFilters.ReplaceAllString(config, "- name: ratelimit")
	config = strings.NewReplacer("127.0.0.", s.network, "0.0.0.0", s.network+"1").Replace(config)
	config = strings.Replace(config, "timeout: 5s", fmt.Sprintf("timeout: %gs", timeout.Seconds()), 1) // the filter's, not the health check's
	s.envoy, err = process.Start("Envoy", "starting workers", "envoy", "--config-yaml", config, "--disable-hot-restart")
	if err != nil {
		return err
	}
	defer time.Sleep(time.Second) // for Envoy's listener and weir's replicas
	return s.envoy.AwaitReady(startTimeout)
}

func (s *setup) stop() {
	if s.envoy != nil {
		s.envoy.Kill()
	}
	for _, p := range s.service {
		p.Kill()
	}
}

// cpu returns the processor time of the service.
func (s *setup) cpu() (sum time.Duration, err error) {
	for _, p := range s.service {
		used, err := p.CPU()
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

// dial returns a client of Envoy.
func (s *setup) dial(int) (load.Caller, error) {
	format, err := load.Template("GET", "/"+load.Placeholder, "", "", "")
	if err != nil {
		return nil, err
	}
	return format.HTTP(s.address(1, 8000), 1)
}

// counter returns a counter of Envoy's rate limit filter.
func (s *setup) counter(name string) (int, error) {
	resp, err := http.Get("http://" + s.address(1, 9901) + "/stats?filter=ratelimit." + name + "$")
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	_, value, found := strings.Cut(string(text), ": ")
	if err != nil || !found { // Envoy creates a counter when it first counts
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(value))
}
