package merge

// Record is what a disk lacks of one partition.
type Record struct {
	Partition uint32
	Replaces  bool    // Replaces is true if Words is the whole table.
	Revises   bool    // Revises is true if Lineage is complete. Otherwise Lineage has only the number of its head.
	Alone     bool    // Alone is true if Lineage is the result of [Alone]. The record is then not about the table.
	Lineage   Lineage // Lineage may be the zero Lineage, which stands for an unknown one.
	Words     []Word  // Words has the changed words. The word 0 stands for an emptied count.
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
