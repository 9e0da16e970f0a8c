// Package memory floods the binary under real limits of memory. Only scripts/memory runs its tests.
package memory
