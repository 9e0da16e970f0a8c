package weir

import (
	"maps"
	"slices"
	"time"
)

// Request describes a request to the API. Set either Route or Buckets. docs/api.md explains
// the members under POST /v1/decide.
type Request struct {
	Route          string            // as in the policy: GET /guilds/:guild_id/emojis
	Buckets        []string          // names from the policy
	Params         map[string]string // the path's parameters; values must not be empty
	When           []string          // conditions that are true, for buckets declared as name?condition
	Email          string            // the address that the request concerns, for buckets keyed by e-mail
	Action         Action            // Take, Peek, Charge, Refund or Reset
	Cost           *int              // units for buckets with counts: cost; without it, Charge and Refund change only the other buckets
	Limits         map[string]int    // the caller's own limits by bucket name or "global"; 0 is a ban
	Mode           Mode              // All: a refused request spends nothing; empty: units spent before the refusal stay spent
	Caller         Caller
	Locale         string // the account's language, used in the message of a refusal
	AcceptLanguage string
	Test           *Test
}

// clone returns a copy with its own maps and slices.
func (r Request) clone() Request {
	r.Params, r.Limits = maps.Clone(r.Params), maps.Clone(r.Limits)
	r.Buckets, r.When, r.Caller.Flags = slices.Clone(r.Buckets), slices.Clone(r.When), slices.Clone(r.Caller.Flags)
	return r
}

// MarshalJSON encodes the request for POST /v1/decide.
func (r Request) MarshalJSON() ([]byte, error) { return r.appendJSON(nil), nil }

func (r *Request) appendJSON(to []byte) []byte {
	w := writer(append(to, '{'))
	w.text("route", r.Route)
	w.texts("buckets", r.Buckets)
	if len(r.Params) > 0 {
		w.member("params")
		w = append(w, '{')
		for name, value := range r.Params {
			w.member(name)
			w.string(value)
		}
		w = append(w, '}')
	}
	w.texts("when", r.When)
	w.text("email", r.Email)
	w.text("action", string(r.Action))
	w.int("cost", r.Cost)
	w.limits(r.Limits)
	w.text("mode", string(r.Mode))
	w.member("caller")
	w = append(w, '{')
	w.text("account", r.Caller.Account)
	w.text("credential", string(r.Caller.Credential))
	w.text("application", r.Caller.Application)
	w.bool("bot", r.Caller.Bot)
	w.texts("flags", r.Caller.Flags)
	w.text("ip", r.Caller.IP)
	w = append(w, '}')
	w.text("locale", r.Locale)
	w.text("accept_language", r.AcceptLanguage)
	w.test(r.Test)
	return append(w, '}')
}

func (w *writer) limits(limits map[string]int) {
	if len(limits) == 0 {
		return
	}
	w.member("limits")
	*w = append(*w, '{')
	for name, limit := range limits {
		w.int(name, &limit)
	}
	*w = append(*w, '}')
}

func (w *writer) test(t *Test) {
	if t == nil {
		return
	}
	w.member("test")
	*w = append(*w, '{')
	w.bool("enforce", &t.Enforce)
	w.int("global_limit", t.GlobalLimit)
	*w = append(*w, '}')
}

// Caller identifies the sender of a request. Without an Account, weir counts by IP.
type Caller struct {
	Account     string
	Credential  Credential
	Application string   // the application that a Bearer token belongs to
	Bot         *bool    // nil means true if Credential is Bot
	Flags       []string // of the account
	IP          string   // without a port
}

// Credential is the way an account is authenticated. Each kind has separate limits.
type Credential string

const (
	Session     Credential = "session" // the default
	Bot         Credential = "bot"
	Bearer      Credential = "bearer"
	AdminAPIKey Credential = "admin_api_key"
)

// Test controls how a policy in test mode treats a request.
type Test struct {
	Enforce     bool // enforce the limits, which test mode does not do otherwise
	GlobalLimit *int // replaces the policy's
}

// AllowanceRequest describes a use of an operation, which the policy limits.
// docs/handlers.md lists the operations and the fields that each needs.
type AllowanceRequest struct {
	Action         Action
	Subject        Subject
	Delay          time.Duration // for Impose: at least 1 ms
	Locale         string
	AcceptLanguage string
	Test           *Test
}

// MarshalJSON encodes the request for POST /v1/allowances/{operation}.
func (r AllowanceRequest) MarshalJSON() ([]byte, error) { return r.appendJSON(nil), nil }

func (r *AllowanceRequest) appendJSON(to []byte) []byte {
	w := writer(append(to, '{'))
	w.text("action", string(r.Action))
	w.member("subject")
	w = append(w, '{')
	s := &r.Subject
	w.text("email", s.Email)
	w.text("ip", s.IP)
	w.text("account", s.Account)
	w.text("ticket", s.Ticket)
	w.text("channel", s.Channel)
	w.text("guild", s.Guild)
	w.text("message", s.Message)
	w.text("reporter", s.Reporter)
	w.text("phone", s.Phone)
	w.text("code", s.Code)
	w.int("interval", s.Interval)
	w.bool("changed", s.Changed)
	w.flag("bot", s.Bot)
	w.flag("bypass", s.Bypass)
	w.bool("guild_channel", s.GuildChannel)
	w.text("path", s.Path)
	w = append(w, '}')
	if r.Delay != 0 {
		w.text("delay", r.Delay.String())
	}
	w.text("locale", r.Locale)
	w.text("accept_language", r.AcceptLanguage)
	w.test(r.Test)
	return append(w, '}')
}

// Subject identifies what an operation concerns. Weir ignores fields that its rules do not
// need.
type Subject struct {
	Email        string
	IP           string
	Account      string
	Ticket       string
	Channel      string
	Guild        string
	Message      string
	Reporter     string
	Phone        string
	Code         string
	Interval     *int   // slow mode: seconds between two messages
	Changed      *bool  // whether a value changes, for rules that count only changes; nil means true
	Bot          bool   // slow mode: the account is a bot
	Bypass       bool   // slow mode: the account may bypass it
	GuildChannel *bool  // slow mode: whether the channel belongs to a guild; nil means true
	Path         string // the form field to name in a refusal, if the operation has two
}
