package engine

import (
	"fmt"
	"testing"

	"weir/tests/kit/pin"
)

func TestQueriesNeverChange(t *testing.T) {
	const book = `[{"bucket":"b","history":[{"since":0,"period":"month UTC 1"}]}]`
	pin.Query(t, calendarsQuery, "calendars", book, book)
	pin.Query(t, digestQuery, "calendars-digest", "", "digest")
	pin.Query(t, admitQuery, "names.admit", "", "1")
	pin.Query(t, droppedQuery, "names.dropped", "AAAAAAAAAP8=", "")
	pin.Query(t, proposeQuery, "names.propose", "proposals", "proposals")
	pin.Query(t, settleQuery, "names.settle", "", "1")
	pin.Query(t, trialsQuery, "trials", "hash", `[{"Route":"GET /a","Bucket":"b","Seen":1}]`)

	dropped, _ := encodeFingerprints([]uint64{255})
	pin.Equal(t, "a dropped fingerprint", dropped, "AAAAAAAAAP8=")
	pin.Bytes(t, "the digest of a book", (&InForce{book: book}).digest(), "0d54af33fe6f39393e126d5c27b5e003")
	pin.Equal(t, "the bits of Seen", [...]Seen{SeenWithKey, SeenWithoutKey}, [...]Seen{1, 2})
}

func TestKeysOfRecordsAboutGapsNeverChange(t *testing.T) {
	pin.Equal(t, "gapKey", gapKey, "weir usage gap %d %q")
	pin.Equal(t, "unlistedPrefix", unlistedPrefix, "weir usage gap unlisted ")
	pin.Equal(t, "lateReportPrefix", lateReportPrefix, "weir usage gap late report ")
}

func TestKeysOfRecordsAboutLossesNeverChange(t *testing.T) {
	pin.Equal(t, "a provisional gap", fmt.Sprintf(provisionalGapKey, 7, "monthly", 8, "n1"),
		`weir usage gap 7 "monthly" unless run 8 of "n1" lives`)
	pin.Equal(t, "lost records", fmt.Sprintf(lostRecordsKey, 7, 8), "weir usage gap lost records 7 8")
	r := replacement{kind: replaced, old: 0xa, new: 0xb, oldText: "monthly", at: 7, countsEnd: 8}
	pin.Equal(t, "a replaced quota", r.record().Key, `weir usage gap replaced quota edit a b 7 8 "monthly"`)
	pin.Equal(t, "the other kinds", [...]replacementKind{changedBack, dismissed}, [...]replacementKind{"return", "dismissal"})
}
