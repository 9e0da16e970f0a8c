package limiter

import (
	"testing"
	"time"
)

// Package records tests what Urgent does to a full table.
func TestOnlyBlocksMayExceedTheBoundOfOverrides(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		l := s.next()
		batch, _, err := l.prepareOverrides("", []Override{
			{Subject: acme, Name: BlockName, Blocked: true, Until: l.now().Add(time.Hour)},
			{Subject: acme, Flags: []string{"PRO"}},
		})
		same(t, "error", err, nil)
		same(t, "urgent", [2]bool{batch[0].Urgent, batch[1].Urgent}, [2]bool{true, false})
	})
}
