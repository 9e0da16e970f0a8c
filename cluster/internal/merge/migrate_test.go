package merge

import (
	"encoding/hex"
	"testing"

	"weir/leaky"
)

// resetsAsErasures returns the erasures, and those that stand for the resets in the journal.
func (l *Lineage) resetsAsErasures() map[uint64]erasure {
	erasures := union(l.erasures, nil)
	for fingerprint, a := range l.Journal.logs {
		if a.hasReset() && a.layout != manyCells {
			erasures[fingerprint] = erasure{a.entries[0].Version, max(-a.entries[0].applied, 0)}
		}
	}
	return erasures
}

// withOnly returns the copy with the old tables in place of its journal.
func (r *tableCopy) withOnly(old oldTables) *tableCopy {
	c := r.clone()
	c.Journal = Journal{}
	c.adoptOldTables(old)
	return c
}

// refundLostUnits returns a copy with 600 units, and a holder that lacks it, has refunded 499, and has taken 7.
func refundLostUnits() (lost, holder *tableCopy) {
	lost = open(new(t0)).add(600)
	holder = open(lost.now)
	holder.Loss = Loss{At: *holder.now, Since: *holder.now, Until: month}
	return lost, holder.do(leaky.Refund, leaky.Period, 499).add(7)
}

func TestCorrectionsWithoutAJournalApply(t *testing.T) {
	lost, a := refundLostUnits()
	refund := oldTables{presumed: map[uint64]int64{1: 499}}
	same(t, "a refund of lost units, at home", a.withOnly(refund).merge(lost).count(), 108)
	same(t, "and away", lost.clone().merge(a.withOnly(refund)).count(), 108)

	b := lost.clone().fork().do(leaky.Reset, leaky.Period, 0).add(300)
	b = b.withOnly(oldTables{erasures: b.resetsAsErasures()})
	lost.do(leaky.Reset, leaky.Period, 0).add(200)
	same(t, "a reset on both sides, at home", b.clone().merge(lost).count(), 500)
	same(t, "and away", lost.merge(b).count(), 500)
}

func TestRefundThatIsBothPresumedAndInTheJournalAppliesOnce(t *testing.T) {
	// The sealed lineage of the holder, as release 0.21 has encoded it.
	encoded, err := hex.DecodeString("8088e1dbafd2b8fd186b49d27800000001030180e08aa2a8d2b8fd180080e08aa2a8d2b8fd1880e08aa2a8d2b8fd18" +
		"8080d8d7f9fb858219010000000000000001f303000600000000000000000000000100000000e191828410000000000000000000dbafd2b8fd1880b881" +
		"b0f4cfbc90f3c8b0010000000000000000000007026b49d27800dbc3a384a820000000000000000000afd2b8fd180100f38080e0939de99a8003000000" +
		"0000000000000001038088e1dbaf8e8e808080a3bfdcd2010000000000000000000000000000000000005000000001016b49d278000000010300000100" +
		"00000000000001bffffff84e3593c0")
	same(t, "hex", err, nil)
	lost, _ := refundLostUnits()
	sealed, err := Decode(encoded, *lost.now)
	same(t, "error", err, nil)
	lost.Merge(lost.table, &sealed, *lost.now, func(uint64) {})
	same(t, "the count", lost.count(), 108)
}
