package records

import (
	"fmt"
	"testing"
)

func TestUrgentRecordsFitIntoAFullTable(t *testing.T) {
	for bound, refusal := range map[Size]string{
		{Records: 2, Bytes: MaxBytes}:     "there would be 5 overrides, and at most 4 fit",
		{Records: MaxRecords, Bytes: 100}: "the overrides would take 250 bytes, and at most 200 fit",
	} {
		n := newNode(t, 1)
		n.bound = bound
		urgent := func(key string) Record { return Record{Key: key, Value: "1", Urgent: true} }
		n.write(set("a", "1"), set("b", "1"))
		same(t, "beside another record", n.Validate([]Record{urgent("c"), set("d", "1")}) != nil, true)
		n.write(urgent("c"), Record{Table: History, Key: HistoryPrefix})
		n.write(urgent("d"))
		same(t, "beyond twice the bound", fmt.Sprint(n.Validate([]Record{urgent("e")})), "the table is full: "+refusal)
	}
}
