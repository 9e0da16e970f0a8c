package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const profileTime = 5 * time.Second

var punctuation = regexp.MustCompile(`\W+`)

// profile saves a CPU profile of each node, if --profiles is set. The load must last for profileTime. It is a
// run of its own, so that profiling changes no figure.
func (c *comparison) profile(what string, nodes *target, sendLoad func() error) error {
	if c.profiles == "" {
		return nil
	}
	if err := os.MkdirAll(c.profiles, 0o755); err != nil {
		return err
	}
	what, _, _ = strings.Cut(what, ":")
	prefix := filepath.Join(c.profiles, punctuation.ReplaceAllString(what, "-"))
	var group errgroup.Group
	group.Go(sendLoad)
	for i := range nodes.addresses {
		group.Go(func() error {
			profile, err := nodes.admin(i).get(c.ctx, fmt.Sprint("/debug/pprof/profile?seconds=", profileTime.Seconds()))
			if err != nil {
				return err
			}
			return os.WriteFile(fmt.Sprintf("%s.node%d.pprof", prefix, i+1), profile, 0o644)
		})
	}
	return group.Wait()
}
