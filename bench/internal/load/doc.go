// Package load measures a server that makes decisions. Workers call it as fast as it answers (closed
// loop) or at a constant rate (open loop).
//
// In an open loop every call has a scheduled start, and its latency counts from there. So if the
// server stalls, all calls that are due during the stall show it.
//
// Each run also verifies the server: it compares the admissions of each key with the bounds of a
// leaky bucket, parses some answers completely, and counts all errors. The result lists any fault.
package load
