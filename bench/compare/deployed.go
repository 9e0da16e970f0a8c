package main

import (
	"bytes"
	"fmt"
	"os"
)

// readmePolicy is the policy that the README shows.
const readmePolicy = "examples/limits.yaml"

// usualSteps are those of most comparisons.
var usualSteps = []step{at900, at64, at512}

// againstRedis compares three nodes with Redis and a replica, or one node with Redis alone.
func (c *comparison) againstRedis(p pairing, nodes int, policy string, steps ...step) error {
	return c.compare(p, []starter{
		func() (*target, error) { return c.startWithDisks(c.weir, nodes, policy) },
		func() (*target, error) { return c.startRedis(nodes > 1) },
	}, steps...)
}

// readme compares the README's request in a language.
func (c *comparison) readme(l language, steps ...step) error {
	p := pairing{name: string(l), language: l}
	return c.againstRedis(p, 3, readmePolicy, steps...)
}

func (c *comparison) inGo() error {
	p := pairing{name: string(golang), language: golang}
	// New organisations come last, because their names enlarge all later snapshots.
	err := c.compareLayouts(p, "weir", readmePolicy, c.redisWithReplica, whenIdle, at900WithTail, withNewCallers, at64, at512, withNewOrgs)
	if err != nil {
		return err
	}
	return c.compareChat(p, "weir", c.redisWithReplica, at900, at64)
}

func (c *comparison) inJavaScript() error { return c.readme(javaScript, usualSteps...) }
func (c *comparison) inPython() error     { return c.readme(python, usualSteps...) }

// hops measures the README's request without its second hop: on one node, and with both buckets in one partition.
func (c *comparison) hops() error {
	p := pairing{name: "one node", language: golang}
	if err := c.againstRedis(p, 1, readmePolicy, at900, at64); err != nil {
		return err
	}
	policy, err := c.policyWithUsersByOrg()
	if err != nil {
		return err
	}
	p.name = "users keyed by organisation"
	return c.againstRedis(p, 3, policy, at900, at64)
}

// policyWithUsersByOrg writes the result of [withUsersByOrg] to a file, and returns its name.
func (c *comparison) policyWithUsersByOrg() (string, error) {
	text, err := os.ReadFile(readmePolicy)
	if err != nil {
		return "", err
	}
	if text, err = withUsersByOrg(text); err != nil {
		return "", err
	}
	return c.writePolicy(text)
}

// withUsersByOrg returns the README's policy with the bucket user in the partition of the organisation.
func withUsersByOrg(policy []byte) ([]byte, error) {
	const user = "{limit: 100, window: 1m,"
	if bytes.Count(policy, []byte(user)) != 1 {
		return nil, fmt.Errorf("%s must have one bucket that begins with %s", readmePolicy, user)
	}
	return bytes.Replace(policy, []byte(user), []byte(user+" key: [params.org, caller],"), 1), nil
}
