package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"weir/bench/compare/internal/turns"
	"weir/bench/internal/report"
)

// redisBuild is a binary of Redis or Valkey.
type redisBuild struct {
	path    string
	version string // with the product's name
}

var redisVersion = regexp.MustCompile(`^(\w+) server v=(\S+)`)

// parseRedisVersion parses the output of --version.
func parseRedisVersion(output string) (string, error) {
	match := redisVersion.FindStringSubmatch(output)
	if match == nil {
		return "", fmt.Errorf("%.80q is no version of Redis or Valkey", strings.TrimSpace(output))
	}
	return match[1] + " " + match[2], nil
}

func findRedis(name string) (redisBuild, error) {
	command := exec.Command(name, "--version")
	output, err := command.Output()
	if err != nil {
		return redisBuild{}, err
	}
	version, err := parseRedisVersion(string(output))
	return redisBuild{command.Path, version}, err
}

// cli returns the redis-cli beside the server, or else that on PATH.
func (b redisBuild) cli() string {
	if path, err := exec.LookPath(filepath.Join(filepath.Dir(b.path), "redis-cli")); err == nil {
		return path
	}
	return "redis-cli"
}

// needRedis chooses a Redis, unless an earlier part has. It adds no rows.
func (c *comparison) needRedis() (err error) {
	switch {
	case c.dryRun, c.redis.path != "":
	case len(c.candidates) == 1:
		c.redis, err = findRedis(c.candidates[0])
	default:
		rows := c.report.Rows
		err = c.chooseRedis()
		c.report.Rows = rows
	}
	return err
}

// chooseRedis measures the candidates, each with a replica. All later parts use the one with the highest throughput.
func (c *comparison) chooseRedis() error {
	var builds []redisBuild
	for _, name := range c.candidates {
		build, err := findRedis(name)
		if err != nil {
			return fmt.Errorf("--redis: %w", err)
		}
		builds = append(builds, build)
	}
	all, err := c.saturateRedis(c.usual, builds...)
	if err != nil {
		return err
	}
	var rates []float64
	for i, build := range builds {
		row := report.Absolute(build.version+", 64 concurrent", "decisions/s", turns.Decisions(all[i]))
		c.row(row)
		rates = append(rates, row.Value)
	}
	c.redis = builds[slices.Index(rates, slices.Max(rates))]
	return nil
}

// saturateRedis lets the builds take turns at 64 concurrent requests, each with a replica.
func (c *comparison) saturateRedis(schedule turns.Schedule, builds ...redisBuild) (all turns.Results, _ error) {
	var sides []starter
	for _, build := range builds {
		own := &comparison{programs: programs{redis: build}, ctx: c.ctx, directory: c.directory}
		sides = append(sides, own.redisWithReplica)
	}
	err := c.compare(pairing{language: golang}, sides, step{run: func(p *pairing) error {
		run, err := p.saturating(64)
		if err != nil {
			return err
		}
		all, err = p.runInTurn(schedule, p.clients, throughput64.name, run)
		return err
	}})
	return all, err
}
