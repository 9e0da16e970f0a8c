package policy

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/leaky"
)

// A release must free the slot that its take has occupied, whichever node it reaches. So each take gets a ticket, and its answer
// has a hold that contains the ticket. This file makes and reads holds. Package shard stores the slots, and package txn frees the
// slots of refused takes.

// A hold is the ticket of a take, followed by a tag for each of its concurrency limits. It is written in hex.
const (
	ticketBytes = 8
	tagBytes    = 4
	maxHold     = 16 << 10 // maxHold is more bytes than the hold of any valid call has.
)

// isSlots reports whether the rule is a concurrency limit.
func isSlots(rule leaky.Rule) bool { return rule.Traits().Tickets }

// Try describes one try of a take. A sender tries again if it gets no answer, and must not get further slots by that.
type Try struct {
	// Ticket is the same in all tries of the take. If it is 0, the take gets a random one.
	Ticket uint64
	// IsRetry says that an earlier try may have taken slots. A refusal then frees them.
	IsRetry bool
}

// Holds makes and reads holds. It is a keyed hash that all nodes share.
type Holds func(text string) uint64

// Hold returns the hold of an allowed take, and the time until its first slot expires. The hold is empty if the take occupies no
// slot.
func (h Holds) Hold(checks []leaky.Check) (hold string, lasts time.Duration) {
	b := make([]byte, ticketBytes, 32)
	for i := range checks {
		if c := &checks[i]; isSlots(c.Rule) {
			binary.BigEndian.PutUint64(b, c.Ticket)
			if b = binary.BigEndian.AppendUint32(b, h.tag(c.Ticket, c)); c.Cost > 0 && (lasts == 0 || c.Rule.Window() < lasts) {
				lasts = c.Rule.Window()
			}
		}
	}
	if lasts == 0 {
		return "", 0
	}
	return hex.EncodeToString(b), lasts
}

// tag returns a hash that ties a ticket to the count of a check, without revealing the fingerprint.
func (h Holds) tag(ticket uint64, c *leaky.Check) uint32 {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], ticket)
	binary.BigEndian.PutUint64(b[8:], c.Fingerprint)
	return uint32(h(string(b[:])))
}

// SetTickets gives the ticket of a take's try to the checks of slots. For a release or a renewal, it gives them the ticket of the hold
// instead. An error describes the problem with the hold.
func (h Holds) SetTickets(checks []leaky.Check, action leaky.Action, hold string, try Try) error {
	switch {
	case action == leaky.Release && strings.Contains(hold, "/"):
		return setTicketOfCall(checks, hold)
	case action == leaky.Release || action == leaky.Renew:
		return h.redeem(checks, hold)
	case hold != "":
		return errors.New("only the actions release and renew have one")
	case action.Takes():
		setTicket(checks, cmp.Or(try.Ticket, leaky.NewTicket()))
	}
	return nil
}

func setTicket(checks []leaky.Check, ticket uint64) {
	for i := range checks {
		if isSlots(checks[i].Rule) {
			checks[i].Ticket = ticket
		}
	}
}

// setTicketOfCall serves a sender that has got no answer to any try of a take, and so lacks the hold. It sends CALL/INDEX instead: the
// ID of the call, and the index of the take in it. The sender cannot know whether its take has slots, so their lack is no error.
func setTicketOfCall(checks []leaky.Check, hold string) error {
	slash := strings.LastIndex(hold, "/")
	index, err := strconv.ParseUint(hold[slash+1:], 10, 32)
	if err != nil || slash == 0 {
		return errors.New("malformed; for a take without an answer, send its Weir-Call and its index in that call, as in 3k9x/0")
	}
	setTicket(checks, leaky.TicketFrom(leaky.HashCall([]byte(hold[:slash]))+index, false))
	return nil
}

// parseHold returns the ticket of a hold or a place, and the words that follow it. It returns 0 and nil if the text is malformed.
func parseHold(hold string) (ticket uint64, words []uint32) {
	if len(hold) > maxHold {
		return 0, nil
	}
	b, err := hex.DecodeString(hold)
	if err != nil || len(b) <= ticketBytes || len(b)%tagBytes != 0 {
		return 0, nil
	}
	words = make([]uint32, 0, (len(b)-ticketBytes)/tagBytes)
	for word := range slices.Chunk(b[ticketBytes:], tagBytes) {
		words = append(words, binary.BigEndian.Uint32(word))
	}
	return binary.BigEndian.Uint64(b), words
}

// IsLease reports whether a hold is that of a lease, see [leaky.IsLease].
func IsLease(hold string) bool {
	ticket, _ := parseHold(hold)
	return leaky.IsLease(ticket)
}

// redeem gives the hold's ticket to each check for which the hold has a tag. Since the take, an edit may have added buckets to
// the route, or removed some. But if a check lacks a tag and a tag lacks a check, the hold probably belongs to another request.
func (h Holds) redeem(checks []leaky.Check, hold string) error {
	ticket, words := parseHold(hold)
	if words == nil {
		return errors.New("missing or malformed; send the hold that the take has answered")
	}
	tags, _ := cutJoins(words) // A waiter that leaves sends its place as the hold.
	slots, held := 0, 0
	for i := range checks {
		if c := &checks[i]; isSlots(c.Rule) {
			if slots++; slices.Contains(tags, h.tag(ticket, c)) {
				c.Ticket = ticket
				held++
			}
		}
	}
	if held == 0 || held < min(slots, len(tags)) {
		return errors.New("it belongs to other buckets; send it with the request that has taken it")
	}
	return nil
}
