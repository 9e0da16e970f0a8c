// Package admission bounds the calls that a node decides at once. This comment also maps the other parts that handle
// overload. docs/overload.md has their rules, and package timing the times that they share.
//
// A node that starts every call of a flood answers all of them late, and its peers and heartbeats too. Peers then take
// its partitions over, and clients repeat their calls, which adds load and counts twice. So a node keeps the excess
// waiting, and tells peers and clients that it is only late.
//
// # The queue
//
// All fronts of a node share one [Queue], and get a [Ticket] for each call. The queue starts only enough calls to keep
// the CPUs busy. Calls that wait for a distant or hung peer need no CPU, so it starts more whenever the process is
// idle, up to eight times as many short ones. Senders take turns (lanes.go). Most APIs fail open, so the queue turns
// calls away only when it is full. A primary's calls wait for no peer, so it needs poll.go to notice a flood.
//
// # The way of a call
//
// These are the steps of a call over HTTP, with their files in httpfront. Envoy's calls take only the third.
//
//  1. The listener bounds connections, and shares them among hosts (server/listener.go).
//  2. Turnstiles pace crowds that connect, close or are dropped, so that heartbeats still run (server/turnstile.go).
//  3. The call joins the queue. If it must wait, it keeps only its body (server/queue.go).
//  4. After a wait it runs on a worker, whose stack is deep already (server/workers.go).
//  5. Its takes are dropped if it is [Call.Abandoned]. A pause of the process counts as waiting (overload.go).
//  6. After a long wait, a single take joins a group, which shares its messages to peers (group.go).
//
// Pings, health checks, the admin port and calls between nodes never join the queue.
//
// # Who learns of overload
//
// [Queue.Overloaded] is the only signal, and has three readers:
//
//   - Operators see a fault (node/faults.go).
//   - Peers read it in heartbeats, and wait longer before they ask a replica (cluster/holder/late.go).
//   - Clients get it in the answer to a ping, and keep waiting (httpfront/overload.go, and the file patience of each
//     client). clients/scenarios.json has their timelines.
package admission
