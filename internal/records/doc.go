// Package records implements a replicated set of records, of which every node has a full copy. The package
// does no I/O, and knows nothing of what the records mean.
//
// A set has one record for each table and key. The latest change wins, by the rules of [Change]. So all nodes end with the same
// set, no matter in which order or how often they merge each other's records.
//
// # In a cluster
//
// Records are overrides, the names of reported customers, and the history. Any node accepts a write, and sends it to all others.
// The write is durable when two disks have it, or the disk of the only node. It applies even if it is not durable, and both sides
// of a network split can write. A batch is validated as a whole but stored record by record, so a batch that got no answer may
// have applied in part.
//
// Nodes compare their records once a second, and fetch the missing ones. A starting node stays unready until it has the
// overrides, unless the nodes that have them are silent for 3 seconds.
//
// # Bounds
//
// A cluster keeps 1,048,576 overrides and three times as many names. Overrides, names and history may each take 512 MiB. A size
// counts keys, values, and 48 bytes for each record or marker. A key has at most 4 KiB, and a value 16 KiB.
//
// The number of reported customers is also bounded by --max-buckets, and each must have space for two names of the average size.
// In the first days of a month, a customer still has the names of two earlier months. If a third name would not fit for every
// known customer, new customers get none. The smallest node's memory lowers the bound on the names' size, but only for the names
// that a node writes itself.
//
// A write that would exceed a bound is refused whole, but a removal always works, and a block works up to twice the
// bounds. Writes on different nodes can together exceed a bound. The nodes then keep everything, and refuse to grow
// further. Records do not count towards --max-buckets.
//
// # Format
//
// On disk and between nodes, a chunk is a series of entries, each preceded by its size in 2 bytes, big-endian. [Entry] has the
// layout. An entry's table is 0 for overrides, and 1 for names and the history (see [HistoryPrefix]). Of several entries with the
// same table and key, the latest wins. In a tie, the entry whose node has the highest boot number wins.
//
// # Markers
//
// A removal is a change too. It leaves a marker (a tombstone), so that a node that missed the removal cannot bring the record
// back. An expired override is its own marker, because it may have replaced a permanent one. The set drops markers after
// [Retention], and drops names and history when they expire. The removal of a name may set an earlier expiry for its marker.
//
// # Digests
//
// A keyed hash assigns each record to a leaf, and leaves form branches. The digest of a leaf, a branch or the
// whole set is the sum of the hashes of its records. [Set.Pull] descends to the leaves that differ from those
// of a peer, then to the parts of large leaves, and fetches the records that it lacks.
package records
