package merge

// Record is what a disk lacks of one partition.
type Record struct {
	Partition uint32
	Replaces  bool    // Words are the whole table
	Revises   bool    // Lineage is complete; otherwise it has only the number of its head
	Alone     bool    // Lineage is the result of [Alone], and the record is not about the table
	Lineage   Lineage // may be unknown
	Words     []Word  // 0 for an empty count
}

// A record is encoded like a lineage:
//
//	partition, 1 replaces + 2 revises + 4 alone, lineage or number of the head, [fingerprint, word]
const (
	replaces = 1 << iota
	revises
	alone
)

// Append appends the encoding of the record.
func (r *Record) Append(b []byte) []byte {
	b = reserve(b, r.Lineage.Words()+len(r.Words))
	var flags int64
	if r.Replaces {
		flags |= replaces
	}
	if r.Alone {
		flags |= alone
	}
	if r.Revises {
		return appendWords(r.Lineage.Append(appendNumbers(b, int64(r.Partition), flags|revises), 0), r.Words)
	}
	return appendWords(appendNumbers(b, int64(r.Partition), flags, int64(r.Lineage.Head.Number)), r.Words)
}

// DecodeRecords decodes a series of records, and converts them to a clock that is ahead by shift.
func DecodeRecords(b []byte, shift int64) (records []Record, err error) {
	d := decoder{rest: b, shift: shift}
	for len(d.rest) > 0 {
		r := Record{Partition: uint32(d.number())}
		flags := d.number()
		r.Replaces, r.Revises, r.Alone = flags&replaces != 0, flags&revises != 0, flags&alone != 0
		if r.Revises {
			r.Lineage = d.lineage()
		} else {
			r.Lineage.Head.Number = d.number()
		}
		r.Words = d.words()
		records = append(records, r)
	}
	if d.err != nil {
		return nil, d.err
	}
	return records, nil
}
