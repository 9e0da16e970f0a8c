package node

import (
	"encoding/binary"
	"strings"
	"time"
)

// snapshotNote is what a snapshot stores besides the counts and blocks.
type snapshotNote struct {
	// windows is a result of [policy.Policy.EncodeWindows].
	windows string
	// hasRecords is true if the file of records is not empty, so that the next start notices if that file is gone.
	hasRecords bool
	// newestRecord is when the latest record was written, in Unix nanoseconds. It is 0 in the files of release 0.22.
	newestRecord int64
}

// An encoded note begins with the windows. If there are records, newestRecord follows in 8 big-endian bytes, and then these two
// suffixes. A reader that knows only the windows ignores these 18 bytes: it takes the first 10 for a rule without windows, and
// skips the rest, which is too short for a rule. No rule ends like either suffix.
const (
	newestRecordSuffix = "\xfe\x00"
	hasRecordsSuffix   = "records\xff"
)

func (n snapshotNote) encode() string {
	if !n.hasRecords {
		return n.windows
	}
	return n.windows + string(binary.BigEndian.AppendUint64(nil, uint64(n.newestRecord))) + newestRecordSuffix + hasRecordsSuffix
}

func decodeNote(text string) (n snapshotNote) {
	n.windows, n.hasRecords = strings.CutSuffix(text, hasRecordsSuffix)
	if rest, ok := strings.CutSuffix(n.windows, newestRecordSuffix); ok && len(rest) >= 8 {
		at := len(rest) - 8
		n.windows = rest[:at]
		n.newestRecord = int64(binary.BigEndian.Uint64([]byte(rest[at:])))
	}
	return n
}

// note returns the encoded note for the next save.
func (s *storage) note() string {
	note := snapshotNote{hasRecords: s.hasSavedRecords(), newestRecord: s.cluster.Records().NewestChange()}
	s.noted.Lock()
	defer s.noted.Unlock()
	if p := s.policy(); p != s.noted.policy {
		s.noted.policy = p
		s.noted.since = time.Now()
	}
	s.notedRecords.Store(note.hasRecords)
	note.windows = s.noted.policy.EncodeWindows(time.Since(s.noted.since))
	return note.encode()
}
