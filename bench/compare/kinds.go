package main

// This file has the part kinds, which compares each feature with a plain leaky bucket, and with the baseline if there is one.

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"weir/bench/compare/internal/features"
	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
)

// kindsRounds is fewer than usual, because the part has many cases.
const kindsRounds = 10

//go:embed team.yaml
var teamPolicy []byte

func (c *comparison) kinds() error {
	policies := filepath.Join(c.directory, "features")
	if err := writeFeaturePolicies(policies); err != nil {
		return err
	}
	var costs []featureCost
	for _, group := range c.featureGroups {
		c.logf("  %s", group)
		ofGroup, err := c.measureGroup(group, policies)
		if err != nil {
			return fmt.Errorf("%s: %w", group, err)
		}
		costs = append(costs, ofGroup...)
	}
	c.report.Sections = append(c.report.Sections, kindsSection(costs, c.baseline != ""))
	return nil
}

// writeFeaturePolicies writes the policies of all features into a new folder.
func writeFeaturePolicies(folder string) error {
	if err := os.CopyFS(folder, features.Policies()); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, features.TeamPolicy), teamPolicy, 0o600)
}

// measureGroup lets the features of a group take turns, on new servers. In a turn, both builds get their load at the same time,
// because the machine's speed changes from second to second by more than two builds differ.
func (c *comparison) measureGroup(group features.Group, policies string) ([]featureCost, error) {
	builds := []*featureServers{{comparison: c, name: "this build", build: c.weir, group: group, policies: policies}}
	if c.baseline != "" {
		builds = append(builds, &featureServers{comparison: c, name: "the baseline", build: c.baseline, group: group, policies: policies})
	}
	for _, b := range builds {
		defer b.stop()
	}
	if c.dryRun {
		return nil, builds[0].startAll()
	}
	var cases []*featureCase
	var sides []turns.Side
	for _, f := range group.Features {
		k, err := newFeatureCase(f, builds)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		cases = append(cases, k)
		sides = append(sides, turns.Side{CPU: k.cpu, Run: func() (*load.Result, error) { return k.turn(c.ofKinds) }})
	}
	if _, err := turns.Take(c.ctx, c.ofKinds.Rounds, sides...); err != nil {
		return nil, err
	}
	var costs []featureCost
	for _, k := range cases {
		costs = append(costs, costOf(group, k, cases[0]))
	}
	return costs, nil
}

// featureCase is one feature of a group.
type featureCase struct {
	feature features.Feature
	// loads has that of this build, and then that of the baseline if there is one.
	loads []*featureLoad
	// baselineLacksIt says that the baseline decides the plain bucket instead. So the cores are as busy as in any other turn.
	baselineLacksIt bool
}

// newFeatureCase starts the servers that a feature needs, and visits all its keys once.
func newFeatureCase(f features.Feature, builds []*featureServers) (*featureCase, error) {
	k := &featureCase{feature: f}
	for i, b := range builds {
		played := f
		if isBaseline := i > 0; isBaseline && f.IsRecent {
			var err error
			if k.baselineLacksIt, err = b.refuses(f.Policy); err != nil {
				return nil, err
			}
		}
		if k.baselineLacksIt {
			played = b.group.Features[0]
		}
		l, err := b.newLoad(played)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", b.name, err)
		}
		k.loads = append(k.loads, l)
	}
	return k, k.visitAll()
}

// visitAll runs the script for every key, and measures nothing.
func (k *featureCase) visitAll() error {
	results, err := k.runTogether(turns.Schedule{Length: time.Millisecond}, true)
	if err != nil {
		return err
	}
	for i, result := range results {
		if len(result.Errors) > 0 {
			return fmt.Errorf("%s: wrong answers: %v", k.loads[i].name, result.Errors)
		}
	}
	return nil
}

// turn measures each build once, and returns the result of this build.
func (k *featureCase) turn(schedule turns.Schedule) (*load.Result, error) {
	if k.feature.Lapses {
		if err := k.visitAll(); err != nil {
			return nil, err
		}
	}
	results, err := k.runTogether(schedule, false)
	if err != nil {
		return nil, err
	}
	for i, l := range k.loads {
		l.record(results[i])
	}
	return results[0], nil
}

// runTogether runs the loads of all builds at the same time. With fill, each first visits all its keys.
func (k *featureCase) runTogether(schedule turns.Schedule, fill bool) ([]*load.Result, error) {
	results := make([]*load.Result, len(k.loads))
	errs := make([]error, len(k.loads))
	var running sync.WaitGroup
	for i, l := range k.loads {
		running.Go(func() { results[i], errs[i] = l.run(schedule, fill) })
	}
	running.Wait()
	return results, errors.Join(errs...)
}

// cpu returns the CPU time of all builds' servers so far.
func (k *featureCase) cpu() (time.Duration, error) {
	var all target
	for _, l := range k.loads {
		all.processes = append(all.processes, l.servers.processes...)
	}
	return all.cpu()
}

// isVerified reports whether every answer in every turn was the expected one.
func (k *featureCase) isVerified() bool {
	for _, l := range k.loads {
		if slices.ContainsFunc(l.results, func(r *load.Result) bool { return !r.Verified }) {
			return false
		}
	}
	return true
}
