package main

import (
	"errors"
	"fmt"
	"slices"

	"weir/bench/compare/client"
)

// increx compares three nodes with a Redis that limits without a script. The chosen Redis may lack that command.
func (c *comparison) increx() error {
	build, err := c.redisWithIncrex()
	if err != nil {
		return err
	}
	c.report.AddPeer(c.part, build.version)
	own := &comparison{programs: programs{redis: build}, ctx: c.ctx, directory: c.directory, dryRun: c.dryRun}
	redis := askedBy(client.RedisIncrex, own.redisWithReplica)
	return c.compareLayouts(pairing{name: "INCREX", language: golang}, "weir", readmePolicy, redis, usualSteps...)
}

func (c *comparison) redisWithIncrex() (redisBuild, error) {
	if c.dryRun {
		return redisBuild{}, nil
	}
	for _, name := range c.candidates {
		build, err := findRedis(name)
		if err != nil {
			return redisBuild{}, err
		}
		if build.hasIncrex() {
			return build, nil
		}
	}
	return redisBuild{}, errors.New("INCREX needs Redis 8.8 or later; install micromamba, or give --redis")
}

func (b redisBuild) hasIncrex() bool {
	var major, minor int
	_, err := fmt.Sscanf(b.version, "Redis %d.%d", &major, &minor)
	return err == nil && slices.Compare([]int{major, minor}, []int{8, 8}) >= 0
}
