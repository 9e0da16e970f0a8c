// Package records implements a replicated set of records, of which every node has a full copy. The package
// does no I/O, and knows nothing of what the records mean.
//
// A set has one record for each table and key: that of the latest change, by the rules of package lww. So all
// nodes end with the same set, in whatever order and how often they merge each other's records.
//
// # Format
//
// On disk and between nodes, a chunk is a series of entries, each after its size in 2 bytes, big-endian. [Entry] has
// the layout. Its table is 0 for overrides, and 1 for names and the history (see [HistoryPrefix]). Of several entries
// with one table and key, the latest wins, and then the one whose node has the highest boot number.
//
// # Markers
//
// A removal is a change too. It leaves a marker, so that a node that missed it cannot bring the record back. An
// expired override is its own marker, because it may have replaced one without an end. The set drops markers
// after [Retention], and names and history when they expire. The removal of a name may state an earlier expiry for its marker.
//
// # Digests
//
// A keyed hash assigns each record to a leaf, and leaves form branches. The digest of a leaf, a branch or the
// whole set is the sum of the hashes of its records. [Set.Pull] descends to the leaves that differ from those
// of a peer, then to the parts of large leaves, and fetches the records that it lacks.
package records
