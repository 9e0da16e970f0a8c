package override

import "time"

// MaxList is how many overrides one call can set, and one page can have.
const MaxList = 10_000

// PeriodEnd is how commands and imported files spell [JSON].UntilPeriodEnd.
const PeriodEnd = "period-end"

// JSON is an override in the requests and answers of /v1/overrides.
type JSON struct {
	Account string            `json:"account,omitzero"`
	Params  map[string]string `json:"params,omitzero"`
	Name    string            `json:"name"`

	Flags      []string         `json:"flags,omitzero"`
	Limits     map[string]int64 `json:"limits,omitzero"`
	Extra      map[string]int64 `json:"extra,omitzero"`
	BillingDay *int64           `json:"billing_day,omitzero"`
	Zone       string           `json:"zone,omitzero"`
	Blocked    bool             `json:"blocked,omitzero"`

	Until  string `json:"until,omitzero"`
	For    string `json:"for,omitzero"` // For is a duration that sets Until. It appears only in requests.
	Reason string `json:"reason,omitzero"`
	By     string `json:"by,omitzero"`

	// UntilPeriodEnd is only in requests. The node sets Until to the end of the customer's running period.
	UntilPeriodEnd bool `json:"until_period_end,omitzero"`

	// A node ignores the following fields in a request, so that a listed override can be sent back unchanged.

	Verified bool `json:"verified,omitzero"` // Verified is true if By is the name of a token.

	At    string   `json:"at,omitzero"`           // At is when the override was set.
	Hash  string   `json:"subject_hash,omitzero"` // Hash is the hash by which the log names the subject.
	Inert []string `json:"inert,omitzero"`        // Inert describes the parts that the policy cannot apply.

	Overruled  []string `json:"overruled,omitzero"`   // Overruled has the parts over which other overrides take precedence.
	EachPeriod []string `json:"each_period,omitzero"` // EachPeriod has the buckets in which the extra outlasts the running period.
}

// JSON returns the override for an answer, without Hash and the fields that depend on the policy.
func (o *Override) JSON() JSON {
	j := JSON{Name: o.Name, Flags: o.Flags, Limits: o.Limits, Extra: o.Extra, Zone: o.Zone, Blocked: o.Blocked, Reason: o.Reason, By: o.By}
	j.SetSubject(o.Subject)
	j.Verified = o.Verified
	if o.BillingDay != 0 {
		j.BillingDay = new(int64(o.BillingDay))
	}
	if !o.Until.IsZero() {
		j.Until = o.Until.UTC().Format(time.RFC3339Nano)
	}
	j.At = o.At.UTC().Format(time.RFC3339)
	return j
}

// SetSubject sets Account or Params.
func (j *JSON) SetSubject(s Subject) {
	if j.Account, j.Params = s.Value, nil; s.Param != "" {
		j.Account, j.Params = "", map[string]string{s.Param: s.Value}
	}
}

// Subject returns the subject, and reports whether there is exactly one.
func (j *JSON) Subject() (s Subject, ok bool) {
	for param, value := range j.Params {
		return Subject{param, value}, param != "" && len(j.Params) == 1 && j.Account == ""
	}
	return Subject{Value: j.Account}, j.Account != ""
}
