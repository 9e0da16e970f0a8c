package limiter

import (
	"encoding/binary"
	"encoding/hex"
	"slices"

	"weir/leaky"
	"weir/policy"
)

// A hold is, in hex, the ticket of a take and a tag for each of its buckets of slots.
const (
	ticketBytes = 8
	tagBytes    = 4
	maxHold     = 16 << 10 // more than a call has checks for
)

func (l *Limiter) hold(ticket uint64, checks []leaky.Check) string {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 32), ticket)
	for i := range checks {
		if checks[i].Rule.Kind() == leaky.Slots {
			b = binary.BigEndian.AppendUint32(b, l.tag(ticket, &checks[i]))
		}
	}
	return hex.EncodeToString(b)
}

// tag ties a ticket to a bucket, without revealing the fingerprint.
func (l *Limiter) tag(ticket uint64, c *leaky.Check) uint32 {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], ticket)
	binary.BigEndian.PutUint64(b[8:], c.Fingerprint)
	return uint32(l.keys.Values(policy.Entry{Key: "hold", Value: string(b[:])}))
}

// setTickets gives the slots among the checks a new ticket, or for a release or a renewal that of the hold.
func (l *Limiter) setTickets(checks []leaky.Check, action leaky.Action, hold string) error {
	switch {
	case action == leaky.Release || action == leaky.Renew:
		return l.redeem(checks, hold)
	case hold != "":
		return &policy.FieldError{Field: "hold", Detail: "only the actions release and renew have one"}
	case action.Takes():
		ticket := leaky.NewTicket()
		for i := range checks {
			if checks[i].Rule.Kind() == leaky.Slots {
				checks[i].Ticket = ticket
			}
		}
	}
	return nil
}

// redeem gives the ticket of a hold to the checks that it has a tag for. A new policy may have added
// buckets to the route since the take, or removed some. If both seem so, the hold is another request's.
func (l *Limiter) redeem(checks []leaky.Check, hold string) error {
	b, err := hex.DecodeString(hold)
	if err != nil || len(b) <= ticketBytes || len(b)%tagBytes != 0 || len(hold) > maxHold {
		return &policy.FieldError{Field: "hold", Detail: "missing or malformed; send the hold that the take has answered"}
	}
	ticket, tags := binary.BigEndian.Uint64(b), make([]uint32, 0, 8)
	for tag := range slices.Chunk(b[ticketBytes:], tagBytes) {
		tags = append(tags, binary.BigEndian.Uint32(tag))
	}
	slots, held := 0, 0
	for i := range checks {
		if c := &checks[i]; c.Rule.Kind() == leaky.Slots {
			if slots++; slices.Contains(tags, l.tag(ticket, c)) {
				c.Ticket = ticket
				held++
			}
		}
	}
	if held == 0 || held < min(slots, len(tags)) {
		return &policy.FieldError{Field: "hold", Detail: "it belongs to other buckets; send it with the request that has taken it"}
	}
	return nil
}
