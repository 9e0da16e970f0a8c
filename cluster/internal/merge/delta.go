package merge

// Delta is a change of one partition as files store it: what the disk lacked, or the whole partition.
type Delta struct {
	Partition uint32
	Replaces  bool // Replaces is true if Words is the whole table.
	// Revises is true if Lineage is complete, and replaces the stored one. Otherwise Lineage has only the number of its head.
	Revises bool
	// Alone is true if Lineage is the result of [Alone]: the decisions that the node made while it reached no holder. The delta
	// is then not about the table.
	Alone bool
	// Lineage is the history of the partition's counts, which a later merge needs. It may be the zero Lineage, which stands for
	// an unknown one.
	Lineage Lineage
	Words   []Word // Words has the changed words. The word 0 stands for an emptied count.
}

// A delta is encoded like a lineage:
//
//	partition, 1 replaces + 2 revises + 4 alone, lineage or number of the head, [fingerprint, word]
const (
	replaces = 1 << iota
	revises
	alone
)

// Append appends the encoding of the delta.
func (d *Delta) Append(b []byte) []byte {
	b = reserve(b, d.Lineage.Words()+len(d.Words))
	var flags int64
	if d.Replaces {
		flags |= replaces
	}
	if d.Alone {
		flags |= alone
	}
	if d.Revises {
		return appendWords(d.Lineage.Append(appendNumbers(b, int64(d.Partition), flags|revises), 0), d.Words)
	}
	return appendWords(appendNumbers(b, int64(d.Partition), flags, int64(d.Lineage.Head.Number)), d.Words)
}

// DecodeDeltas decodes a series of deltas, and converts them to a clock that is ahead by shift.
func DecodeDeltas(b []byte, shift int64) (deltas []Delta, err error) {
	d := decoder{rest: b, shift: shift}
	for len(d.rest) > 0 {
		delta := Delta{Partition: uint32(d.number())}
		flags := d.number()
		delta.Replaces, delta.Revises, delta.Alone = flags&replaces != 0, flags&revises != 0, flags&alone != 0
		if delta.Revises {
			delta.Lineage = d.lineage()
		} else {
			delta.Lineage.Head.Number = d.number()
		}
		delta.Words = d.words()
		deltas = append(deltas, delta)
	}
	if d.err != nil {
		return nil, d.err
	}
	return deltas, nil
}
