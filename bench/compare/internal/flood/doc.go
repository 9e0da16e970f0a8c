// Package flood measures what floods, lost packets and stalls cost a bystander: a client that sends ordinary
// requests at fixed times. After each trial it compares the servers' counts with what the bystander was allowed.
// A [Failover] does the same for workers that each wait for their answer, while one server ends.
//
// A trial runs in a process and a network namespace of its own, so it needs Linux.
package flood
