// Package system checks the binary as a real process: signals, files, restarts, real networks, and the tools that watch it.
package system
