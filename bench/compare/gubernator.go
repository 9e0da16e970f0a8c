package main

import (
	"bytes"
	"context"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/process"
)

// The clients of Gubernator.
const (
	gubernatorKind      = "gubernator" // makes a call for each request
	gubernatorBatchKind = "gubernator-batch"
)

func (t *target) isGubernator() bool {
	return t.kind == gubernatorKind || t.kind == gubernatorBatchKind
}

// gubernatorVersion returns the name and version of the Gubernator that bench/run has built.
func (c *comparison) gubernatorVersion() (string, error) {
	if c.dryRun {
		return "", nil
	}
	info, err := buildinfo.ReadFile(c.gubernator)
	if err != nil {
		return "", err
	}
	for _, module := range info.Deps {
		if strings.HasPrefix(module.Path, "github.com/gubernator-io/gubernator/") {
			return "Gubernator " + strings.TrimPrefix(module.Version, "v"), nil
		}
	}
	return "", fmt.Errorf("%s does not contain Gubernator", c.gubernator)
}

// startGubernator starts three instances for a kind of client, with "batching" or "no-batching" of the calls between them.
func (c *comparison) startGubernator(name, kind, mode string) (*target, error) {
	if c.dryRun {
		return new(target), nil
	}
	at, err := process.FreeAddresses(3)
	if err != nil {
		return nil, err
	}
	t := &target{name: name, kind: kind, addresses: at}
	for _, a := range at {
		t.hosts = append(t.hosts, a.RPC)
	}
	for _, a := range at {
		instance, err := process.Start("gubernator", "instance is ready", c.gubernator, "serve", mode, a.HTTP, a.RPC, strings.Join(t.hosts, ","))
		if err == nil {
			t.processes = append(t.processes, instance)
			err = instance.AwaitReady(patience)
		}
		if err != nil {
			t.stop()
			return nil, err
		}
	}
	return t, nil
}

// sumGubernator returns what ranges of organisations have used of their month.
func sumGubernator(ctx context.Context, address string, orgs map[uint64]uint64) (sum int64, _ error) {
	const gregorianMonths = 4
	var peeks []map[string]any
	for first, count := range orgs {
		for i := range count {
			peeks = append(peeks, map[string]any{
				"name": "monthly", "unique_key": client.NameOf(first + i), "hits": 0, "limit": monthlyQuota,
				"behavior": "DURATION_IS_GREGORIAN", "duration": gregorianMonths,
			})
		}
	}
	for some := range slices.Chunk(peeks, 100) {
		used, err := peekGubernator(ctx, address, some)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

// peekGubernator makes one call over HTTP, and returns what its limits have used together.
func peekGubernator(ctx context.Context, address string, peeks []map[string]any) (used int64, _ error) {
	body, err := json.Marshal(map[string]any{"requests": peeks})
	if err != nil {
		return 0, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/v1/GetRateLimits", bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	var answer struct {
		Responses []struct {
			Limit     int64 `json:",string"`
			Remaining int64 `json:",string"`
			Error     string
		}
	}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		return 0, err
	}
	for _, r := range answer.Responses {
		if r.Error != "" {
			return 0, fmt.Errorf("reading a count: %s", r.Error)
		}
		used += r.Limit - r.Remaining
	}
	return used, nil
}
