package main

import (
	"fmt"
	"os"
	"os/exec"

	"weir/bench/compare/internal/credentials"
)

// withTLS compares the README's request on servers that encrypt and authenticate every connection.
func (c *comparison) withTLS() error {
	secret, err := exec.CommandContext(c.ctx, c.weir, "secret", "new").Output()
	if err != nil {
		return fmt.Errorf("weir secret new: %w", err)
	}
	directory, err := os.MkdirTemp(c.directory, "")
	if err != nil {
		return err
	}
	defer func() { c.access = credentials.Set{} }()
	c.access, err = credentials.Create(directory, secret)
	if err != nil {
		return err
	}
	p := pairing{name: "TLS", language: golang}
	return c.againstRedis(p, 3, readmePolicy, at900WithTail, at64, at512)
}
