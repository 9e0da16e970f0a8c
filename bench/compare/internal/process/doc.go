// Package process starts the programs to measure, waits until they are ready, and reads their
// processor time.
package process
