package limiter

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"time"

	"weir/internal/fastjson"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// Receipt is the part of a take's answer that later calls about the same request need.
type Receipt struct {
	ReservedAt string        // if a period has counted: it directs a charge or a refund to that period
	Hold       string        // if slots are held: it releases or renews them
	HoldFor    time.Duration // until the first of these slots frees itself
}

// receipt returns the receipt of a transaction that was planned at that instant.
func (l *Limiter) receipt(t *txn.Txn, now time.Time) (r Receipt) {
	if !t.Action.Takes() || !t.Each && t.Refusal() >= 0 {
		return r
	}
	for i := range t.Checks {
		switch c := &t.Checks[i]; {
		case !t.Outcomes[i].Allowed:
		case c.Rule.Kind() == leaky.Period && r.ReservedAt == "":
			r.ReservedAt = now.UTC().Format(instantLayout)
		case c.Rule.Kind() == leaky.Slots && c.Cost > 0 && t.Refusal() < 0 && (r.Hold == "" || c.Rule.Window() < r.HoldFor):
			r.Hold, r.HoldFor = l.hold(c.Ticket, t.Checks), c.Rule.Window()
		}
	}
	return r
}

func (r *Receipt) appendMembers(dst []byte) []byte {
	if r.ReservedAt != "" {
		dst = fastjson.AppendString(append(dst, `,"reserved_at":`...), r.ReservedAt)
	}
	if r.Hold != "" {
		dst = fastjson.AppendString(append(dst, `,"hold":`...), r.Hold)
		dst = ceilMillis(r.HoldFor).appendSeconds(append(dst, `,"hold_for":`...))
	}
	return dst
}

// hold returns the ticket in hex, followed by a checksum that ties it to the slots among the checks.
func (l *Limiter) hold(ticket uint64, checks []leaky.Check) string {
	sum := ticket
	for i := range checks {
		if checks[i].Rule.Kind() == leaky.Slots {
			sum += checks[i].Fingerprint
		}
	}
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], ticket)
	binary.BigEndian.PutUint64(b[8:], sum)
	binary.BigEndian.PutUint64(b[8:], l.keys.Values(policy.Entry{Key: "hold", Value: string(b[:])})) // hides the fingerprints
	return hex.EncodeToString(b[:])
}

// setTickets gives the slots among the checks a new ticket, or for a release or a renewal that of the hold.
func (l *Limiter) setTickets(checks []leaky.Check, action leaky.Action, hold string) error {
	var ticket uint64
	switch {
	case action == leaky.Release || action == leaky.Renew:
		b, err := hex.DecodeString(hold)
		if err != nil || len(b) != 16 {
			return &policy.FieldError{Field: "hold", Detail: "missing or malformed; send the hold that the take has answered"}
		}
		if ticket = binary.BigEndian.Uint64(b); hold != l.hold(ticket, checks) {
			return &policy.FieldError{Field: "hold", Detail: "it belongs to other buckets; send it with the request that has taken it"}
		}
	case hold != "":
		return &policy.FieldError{Field: "hold", Detail: "only the actions release and renew have one"}
	case action.Takes():
		ticket = leaky.NewTicket()
	}
	for i := range checks {
		if checks[i].Rule.Kind() == leaky.Slots {
			checks[i].Ticket = ticket
		}
	}
	return nil
}

// countedAt returns the instant whose periods an action counts in: that of its reservation, or else now.
func countedAt(action leaky.Action, reservedAt string, now time.Time) (time.Time, error) {
	if reservedAt == "" {
		return now, nil
	}
	if action != leaky.Charge && action != leaky.Refund {
		return now, &policy.FieldError{Field: "reserved_at", Detail: "only the actions charge and refund have one"}
	}
	at, err := time.Parse(time.RFC3339, reservedAt)
	if err != nil || at.Unix() < 0 || at.After(now.Add(24*time.Hour)) { // another node's clock may be ahead
		return now, &policy.FieldError{Field: "reserved_at", Detail: "not a past instant in RFC 3339; send the one that the take has answered"}
	}
	return at, nil
}

// bind directs the checks of a request to their periods and slots.
func (l *Limiter) bind(i *Item) error {
	i.now = l.now()
	at, err := countedAt(i.plan.Action, i.Request.ReservedAt, i.now)
	if err != nil {
		return err
	}
	for n, b := range i.plan.Buckets {
		switch period := b.Period; {
		case b.Rule.Kind() == leaky.Slots && i.Target != "":
			return fmt.Errorf("the bucket %q limits concurrent requests, but forward-auth cannot release a slot; use /v1/decide for this route", b.Name)
		case !period.IsZero():
			if day := i.Request.BillingDay; day != nil && period.String() == "month" {
				period, _ = period.OnDay(int(*day)) // the plan has checked it
			}
			i.plan.Checks[n].InPeriod(period.End(at), i.now)
		}
	}
	return l.setTickets(i.plan.Checks, i.plan.Action, i.Request.Hold)
}
