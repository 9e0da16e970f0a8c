// Package admission bounds the number of calls that a node decides concurrently. This comment is also a map of the other parts
// that handle overload. Package timing has the durations that they share.
//
// A node that starts every call of a flood answers all of them late, and also its peers and their heartbeats. Peers then take its
// partitions over, and clients repeat their calls, which adds load and counts twice. So a node keeps the excess calls waiting,
// and signals to peers and clients that it is only late, not dead.
//
// # The queue
//
// All fronts of a node share one [Queue], and get a [Ticket] for each call. The queue starts only enough calls to keep the CPUs
// busy. Calls that wait for a distant or hung peer need no CPU, so the queue starts more whenever the process is idle, up to
// eight times as many short calls. Senders take turns (flows.go). Most APIs fail open, so the queue turns calls away only when it
// is full. A primary's calls never wait for a peer, so a primary needs poll.go to notice a flood.
//
// Each host gets an equal share of the queue, and a second share for its bodies of more than 4 KiB. All hosts behind one proxy
// count as one. As the wait grows, the node takes these measures:
//
//   - After 0.1 s the node reports the fault "overloaded", for at least five seconds. It decides up to 32 untraced
//     single takes like one list, which saves CPU time. Other calls stay alone: a list is as slow as its slowest request.
//   - After 0.25 s it drops a take whose connection is closed, because the caller has asked another node or given up.
//     All other actions still apply, and a call that times out after the node has begun it counts once.
//   - If a host's callers are timing out, it first starts those of their calls that have a third of their time left.
//     In strict order, it would answer every call just too late.
//   - If 8,192 calls or 32 MiB of bodies wait, it turns away the newest call of the sender with the most. That call gets
//     a 503 after 0.1 s, and spends nothing.
//
// With Envoy's protocol the gateway's deadline decides. A call that misses it in the queue still counts, and a full
// queue answers UNAVAILABLE.
//
// # The path of a call
//
// These are the steps of a call over HTTP, with their files in httpfront. Envoy's calls take only the third.
//
//  1. The listener bounds connections, and shares them among hosts (internal/server/listener.go).
//  2. Turnstiles pace bursts of connects, closes and dropped calls, so that heartbeats still run (internal/server/turnstile.go).
//     They admit 8,000 connections a second for each CPU, or 1,000 with TLS, so calls of a large burst can time out.
//  3. The call joins the queue. If it must wait, it keeps only its body (internal/server/queue.go).
//  4. After a wait it runs on a worker, whose stack is deep already (internal/server/workers.go).
//  5. Its takes are dropped if it is [Call.Abandoned]. A pause of the process counts as waiting (overload.go).
//  6. After a long wait, a single take joins a group, which shares its messages to peers (group.go).
//
// Pings, health checks, the admin port and calls between nodes never join the queue.
//
// # How overload is reported
//
// [Queue.Overloaded] is the only signal, and has three readers:
//
//   - Operators see a fault (node/faults.go).
//   - Peers read it in heartbeats, and wait longer before they ask a replica (cluster/internal/holder/late.go).
//   - Clients get it in the answer to a ping, and keep waiting (httpfront/overload.go, and the file patience of each
//     client). clients/scenarios.json has their timelines.
//
// # Clients and a late node
//
// A client divides its timeout among its addresses: with three, the first gets 333 ms of the default second. Before that
// time is over, the client sends POST /v1/ping to the same address. Calls that are late together share their pings.
//
//   - If the node is overloaded and in contact with all others, the call waits for the whole timeout. It then fails open or closed.
//   - If all nodes are well, or the node is overloaded and another is silent, the call waits for three quarters of the
//     timeout. Then it goes to another node, because its connection may be dead.
//   - If another node is silent or slow, or the ping gets no answer, the call goes to another node after its part of the timeout.
//
// A ping often needs a new connection, which takes long under overload. So until the ping is answered, a call keeps waiting as
// long as its address answers other calls, or an overloaded node reports that it is in contact with all others. The answer to a
// ping must hold for all nodes, because one address can stand for several. Proxies send no pings, so they repeat a late call,
// which may then count twice. So may an API server that gets too little CPU time to read its answers.
package admission
