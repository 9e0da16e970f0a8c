package model

import "time"

// Action is what a request does.
type Action string

// The actions.
const (
	Take    Action = "take"
	Peek    Action = "peek"
	Charge  Action = "charge"
	Refund  Action = "refund"
	Reset   Action = "reset"
	Release Action = "release"
	Renew   Action = "renew"
)

// Request is the body of POST /v1/decide.
type Request struct {
	Action     Action            `json:"action"`
	Route      string            `json:"route,omitzero"`
	Buckets    []string          `json:"buckets,omitzero"`
	Params     map[string]string `json:"params,omitzero"`
	Caller     Caller            `json:"caller"`
	Email      string            `json:"email,omitzero"`
	Cost       *int64            `json:"cost,omitzero"`
	Costs      map[string]int64  `json:"costs,omitzero"`
	Limits     map[string]int64  `json:"limits,omitzero"`
	BillingDay int               `json:"billing_day,omitzero"`
	Mode       string            `json:"mode,omitzero"`
	CanWait    bool              `json:"can_wait,omitzero"`
	Preflight  bool              `json:"preflight,omitzero"`
	Known      bool              `json:"known,omitzero"`
	ReservedAt time.Time         `json:"reserved_at,omitzero"`
	Hold       string            `json:"hold,omitzero"`
	Undo       []string          `json:"undo,omitzero"`
	Receipts   []string          `json:"receipts,omitzero"`

	// Namespace is the NAME of the prefix /ns/NAME, or empty for a request without one.
	Namespace string `json:"-"`
	// Try has what the headers of the call say.
	Try Try `json:"-"`
}

// Try describes how a take is sent.
type Try struct {
	Renews bool // Renews stands for the header Weir-Renews, which makes the take's slots a lease.
}

// Caller is who sends a request. It always has an address.
type Caller struct {
	Account     string   `json:"account,omitzero"`
	Credential  string   `json:"credential,omitzero"`
	Application string   `json:"application,omitzero"`
	IP          string   `json:"ip"`
	Flags       []string `json:"flags,omitzero"`
}

// Decision is the answer to a request. Its durations are rounded up to milliseconds.
type Decision struct {
	Invalid    string // the field of an error; the request has then spent nothing
	Reason     string // empty if the request is allowed
	RetryAfter time.Duration
	Delay      time.Duration
	Effects    []string
	ReservedAt time.Time
	Hold       string
	HoldFor    time.Duration
	Results    []Result
	Refundable []Refundable
}

// Refundable is a bucket with refund_on in which a take has spent units.
type Refundable struct {
	Bucket   string
	Statuses []string
	Within   time.Duration
	Receipt  string
}

// Result is the answer of one bucket.
type Result struct {
	Bucket                 string
	Allowed, Never         bool
	Shadow, Unlimited      bool
	Limit, Remaining       int64
	Used, Debt             int64
	RetryAfter, ResetAfter time.Duration
}

func roundUp(d time.Duration) time.Duration {
	return (d + time.Millisecond - 1).Truncate(time.Millisecond)
}

// corrects reports whether the action is a charge or a refund.
func (a Action) corrects() bool { return a == Charge || a == Refund }

// counts reports whether the action spends units.
func (a Action) counts() bool { return a == Take || a == Charge }

// asks reports whether the buckets can refuse the action for lack of units.
func (a Action) asks() bool { return a == Take || a == Peek }

// refuses reports whether a result refuses the request.
func (r Result) refuses() bool { return !r.Allowed && !r.Shadow }

// GuessesPlan reports whether the request may have another plan than its customer, so that it must leave the spent
// share of a window where it is.
func (r *Request) GuessesPlan() bool {
	if r.Action == Reset {
		return false
	}
	return r.Known || r.Action != Take && r.Caller.Flags == nil
}
