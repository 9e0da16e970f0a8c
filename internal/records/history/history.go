// Package history keeps the history of customers: who has changed an override, a block or a count, when, and why.
//
// Changes are records of the replicated set, so every node has all of them, and no two writes conflict. A record
// names its customer by a keyed hash, because the value of a param may be a secret.
//
// # Format
//
// A key begins with [records.HistoryPrefix] and a byte for its kind. Numbers have 8 bytes, and are big-endian.
//
// A change has the kind 'c'. The customer's hash, the time in Unix nanoseconds and
// a random number follow. The value is the change in JSON, as in GET /v1/history, without "at".
//
// The rows of an import share records of the kind 'r', whose key has their number in place of the hash. In the value, each
// row has the customer's hash, the length of its change in 2 bytes, and the change.
//
// A blocked caller has the kind 'b', which its hash follows. The value is a [Blocked] in JSON.
//
// The history leaves out a change without effect, the expiry of an override, and a change to an address or to a key of /v1/check.
// The node's log has such changes if an operator has made them, and also reloads, purges, dismissed losses and forgotten members.
// The log names a customer by a hash, because a param may be a secret; GET /v1/overrides shows both. A change to a count, or to
// the block of an account, is written just after it is made, so a node that is killed in between leaves it out.
package history

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"
	"unicode/utf8"
)

// The actions of a [Change].
const (
	Set     = "set"
	Import  = "import"
	Remove  = "remove"
	Block   = "block"
	Unblock = "unblock"
	Refund  = "refund"
	Reset   = "reset"
	Charge  = "charge"
)

// Corrects reports whether the action is one by which an operator corrects a count.
func Corrects(action string) bool { return action == Refund || action == Reset || action == Charge }

// Change is one line of a customer's history. Its JSON is both the value of its record and part of the API.
type Change struct {
	At       time.Time `json:"at,omitzero"` // At is set by the log.
	Action   string    `json:"action"`
	Name     string    `json:"name,omitzero"`  // Name names the override, bucket or operation, or the blocked credentials.
	Units    int64     `json:"units,omitzero"` // Units is the amount of a refund or a charge.
	Before   string    `json:"before,omitzero"`
	After    string    `json:"after,omitzero"`
	By       string    `json:"by,omitzero"`
	Verified bool      `json:"verified,omitzero"` // Verified says that By is the name of a token.
	Reason   string    `json:"reason,omitzero"`

	Customer uint64 `json:"-"` // Customer is the hash of the account or the param.
}

// Origin describes the author and the reason of a change.
type Origin struct {
	By       string
	Verified bool // Verified says that By is the name of a token.
	Support  bool // Support says that the token has the role support.
	Import   bool // Import says that the overrides have come as a list.
	Reason   string
}

// Change returns a change with this author and reason.
func (o Origin) Change(customer uint64, action, name string) Change {
	return Change{Customer: customer, Action: action, Name: name, By: o.By, Verified: o.Verified, Reason: o.Reason}
}

// Attr returns the attributes by and verified of a log line.
func (o Origin) Attr() slog.Attr { return slog.Group("", "by", o.By, "verified", o.Verified) }

// Author returns an author's name for display, with a suffix unless it is verified. It returns "" if by is empty.
func Author(by string, verified bool) string {
	if verified || by == "" {
		return by
	}
	return by + " (unverified)"
}

type originKey struct{}

// WithOrigin returns a context for the changes that an operator asks for.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, originKey{}, o)
}

// OriginOf returns the origin in a context. It is zero for a program that calls its embedded node directly.
func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}

// ErrNoCustomer refuses a change by the role support that is not about exactly one customer.
var ErrNoCustomer = errors.New("the role support changes one customer at a time; name one account or param, and only buckets that have it in their key")

const maxReason = 256 // bytes of a reason

// ValidateReason returns an error if a text cannot be the reason of a change.
func ValidateReason(reason string) error {
	switch {
	case len(reason) > maxReason:
		return fmt.Errorf("%d bytes, at most %d", len(reason), maxReason)
	case !utf8.ValidString(reason) || strings.ContainsRune(reason, 0):
		return errors.New("it is not UTF-8, or contains the character 0")
	}
	return nil
}

// Until returns the text for the end of an override or a block, as in "until 2027-01-04 09:00 UTC".
func Until(end time.Time) string { return "until " + end.UTC().Format("2006-01-02 15:04 UTC") }
