// Command weir runs a node of a distributed in-memory rate limiter. Its other commands limit an application as a
// proxy, ask a running node, check policies, replay logs and create secrets.
package main

import (
	"os"

	"weir/cli"
)

// version is set by the linker for releases.
var version string

func main() { os.Exit(cli.Main(version)) }
