// Package rpc carries decisions, and the messages by which nodes share their state, from
// node to node: msgpack frames over TCP, with any number of calls on one connection.
//
// Other programs may not rely on this package: any release may change it.
//
// # Frames
//
// A frame is its length (four bytes, big-endian, 1 to [MaxFrame]) and a msgpack array:
//
//	hello           [1, protocol, number of the client]
//	                [1, number of the server, proof of the server]
//	                [1, proof of the client, name, boot, features]
//	                [1, name, boot, clock, features, zone, primary]
//	refusal         [2, code, text]
//	request         [3, id, hop, action, failed name, failed boot, [[check, ...], ...]]
//	reply           [4, id, clock, 0, [group, ...]]
//	                [4, id, clock, 0, answer to a query]
//	                [4, id, clock, code, text]
//	query           [5, id, subject, text]
//	messages        [6, clock, [message, ...]]
//
//	check           [partition, fingerprint, kind, limit, window, cost, 1 peek only + 2 shadow + 4 unusual]
//	                or with [..., former fingerprint, former window]
//	                or with [..., time left of a period, or ticket of a slot]
//	                or with [..., ticket of a slot, [waited, length of the queue, 1 keeps place]]
//	                or with [..., time left of a period in a zone, fingerprint of its count, end]
//	                or with [..., wait, until, former fingerprint, former window]
//	                or, with a penalty, [check, fingerprint of the penalty, 1 attempt, time left of a period, [duration, ...]]
//	                or that with [..., hash of the bucket's name]
//	group           [1 not holder + 2 degraded, holder, [result, ...]]
//	result          [1 allowed + 2 never + 4 no capacity + 8 shadow + 16 negative + 32 stored + 64 queued,
//	                 remaining, retry after, reset after]
//	message         [kind, flags, partition, epoch, number, name, boot, [fingerprint, word, ...]]
//	                or with [..., stamp]
//	stamp           [lineage, revised, number]
//	                or with [..., clock, size, offset, chunk]
//
// The checks of kinds that keep a count are billed, and all others are not. The flag "unusual" reverses that.
//
// Times are nanoseconds. Every length is compared with the bytes that are left before
// memory is allocated, so a frame costs memory only in proportion to its size.
//
// # Connections
//
// The first call of a [Client] connects. First both nodes prove, the server before the
// client, that they know a key of the cluster's secret: with an HMAC over a random number
// of each. Only then do they send their names. This keeps unauthenticated clients out, but only TLS
// protects against an attacker in the network between. Nodes with different protocols or secrets
// refuse each other, and both log the reason.
//
// The server answers requests in order, except those that have to wait for something. After
// a frame that makes no sense, a failed read or write, or a silence of 2 s while calls time
// out, the connection ends and all its calls fail. The next call connects again. If a
// connection brought no reply, calls fail at once for 50 ms, which doubles up to 1 s.
//
// All queues are limited. A client refuses calls when too many wait for replies, and drops
// messages when half of its write queue is full. A server stops reading from a peer that
// does not read its replies, and disconnects it after 5 s.
//
// # Clocks
//
// Every reply carries the server's clock. The exchange with the shortest round trip gives the
// offset of the two clocks. The words in messages are instants, so the client
// converts them to the server's clock. If the clocks may agree, words stay the same. Else
// they become as late as the exchanges allow: a count may be fuller afterwards, but never
// emptier.
//
// When a virtual machine is paused, its clock stands still, and the next exchange
// contradicts those before, which it replaces. Until then the offset is wrong. The server
// notices a pause of more than a second, because messages seem to be late, or to arrive
// before they were sent, and corrects the words. After a shorter pause the words lack its
// length.
package rpc
