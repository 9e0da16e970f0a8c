package ask

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"weir/limiter"
	"weir/policy"
)

// decision is the answer of POST /v1/decide.
type decision struct {
	Allowed  *bool          `json:"allowed"`
	Reason   limiter.Reason `json:"reason"` // Reason is set for a refusal.
	Status   int            `json:"status"`
	Headers  jsontext.Value `json:"headers"`
	Body     jsontext.Value `json:"body"`
	Effects  []string       `json:"effects"`
	Degraded bool           `json:"degraded"`
	Warning  string         `json:"warning"`
	Route    string         `json:"route"`
	Buckets  []bucket       `json:"buckets"`

	ReservedAt string  `json:"reserved_at"`
	Hold       string  `json:"hold"`
	HoldFor    float64 `json:"hold_for"`
	Delay      float64 `json:"delay"`
}

func (d *decision) IsComplete() bool { return d.Allowed != nil }

// describe returns the decision as text: the answer that the API server would send, or the
// headers that it would add to its own.
func (d *decision) describe() string {
	var b strings.Builder
	if *d.Allowed {
		b.WriteString("allowed")
	} else {
		b.WriteString(d.describeRefusal())
	}
	if d.Delay > 0 {
		b.WriteString(" after a delay of " + wait(d.Delay))
	}
	if d.Degraded {
		b.WriteString(", degraded")
	}
	for _, effect := range d.Effects {
		b.WriteString(", effect " + printable(effect))
	}
	b.WriteString("\n")
	b.WriteString(d.describeRoute())
	if d.Degraded {
		b.WriteString("A node did not answer or was full, so counts may be wrong or missing; see weir status\n")
	}
	b.WriteString(describeAssumed(d.Buckets))
	if d.Warning != "" {
		b.WriteString("Warning: " + printable(d.Warning) + "\n")
	}
	if d.Hold != "" {
		fmt.Fprintf(&b, "Release or renew its slots within %s: --hold %s\n", wait(d.HoldFor), printable(d.Hold))
	}
	if d.ReservedAt != "" {
		fmt.Fprintf(&b, "Charge or refund it in the same period: --reserved-at %s\n", printable(d.ReservedAt))
	}
	if !*d.Allowed {
		fmt.Fprintf(&b, "\nHTTP/1.1 %d %s\n", d.Status, http.StatusText(d.Status))
	} else if len(d.Headers) > len("{}") {
		b.WriteString("\n")
	}
	// A map would lose the order of the headers.
	for dec := jsontext.NewDecoder(bytes.NewReader(d.Headers)); ; {
		token, err := dec.ReadToken()
		if err != nil {
			break
		}
		if token.Kind() == '"' {
			name := token.String()
			value, _ := dec.ReadToken()
			b.WriteString(printable(name) + ": " + printable(value.String()) + "\n")
		}
	}
	if text, err := jsontext.AppendUnquote(nil, d.Body); err == nil {
		b.WriteString("\n")
		for line := range strings.Lines(string(text)) {
			b.WriteString(printable(strings.TrimSuffix(line, "\n")) + "\n")
		}
	} else if len(d.Body) > 0 {
		b.WriteString("\n" + printable(string(d.Body)) + "\n")
	}
	return b.String()
}

// describeRoute returns a line with the route that the request has matched, if the node names it.
func (d *decision) describeRoute() string {
	switch d.Route {
	case "":
		return ""
	case policy.AnyRoute:
		return "Route: \"*\", since no other matches\n"
	}
	return "Route: " + printable(d.Route) + "\n"
}

// describeRefusal returns the cause of a refusal.
func (d *decision) describeRefusal() string {
	refused := -1 // refused is the index of the bucket with the longest wait, which decides when the request is allowed.
	for i, b := range d.Buckets {
		if !b.Allowed && b.isEnforced() && (refused < 0 || b.Never || b.RetryAfter > d.Buckets[refused].RetryAfter && !d.Buckets[refused].Never) {
			refused = i
		}
	}
	switch {
	case d.Reason == "blocked":
		return "refused " + cause(d.Reason, "") + "; weir why shows whose, why and until when"
	case refused >= 0 && d.Reason == "concurrency": // The time at which a slot is released is unknown.
		return "refused " + cause(d.Reason, d.Buckets[refused].Bucket)
	case refused >= 0:
		by := d.Buckets[refused]
		return "refused " + cause(d.Reason, by.Bucket) + ", " + by.outlook()
	}
	return "refused " + cause(d.Reason, "")
}

// describeFailure says why a charge, refund or reset was not carried out, or returns "" if it was.
func (d *Decide) describeFailure(found *decision) string {
	action := d.Action
	hasCost := d.Cost != nil || len(d.Costs) > 0
	switch {
	case found.Degraded && found.Warning != "":
		return "degraded: " + printable(found.Warning)
	case found.Degraded:
		return "degraded: the " + action + " may not have reached every bucket. Check with --action peek before you repeat it"
	case len(found.Buckets) == 0 && action == "reset":
		return "nothing changed: no bucket counts this request"
	case len(found.Buckets) == 0 && hasCost:
		remedy := d.suggestQuota() + ". Leave out --cost to " + action + " one request"
		return "nothing changed: no bucket counts the cost of this request" + remedy
	case len(found.Buckets) == 0:
		return "nothing changed: no bucket counts this as a request. Buckets that count cost need --cost"
	case d.isCorrection() && !slices.ContainsFunc(found.Buckets, func(b bucket) bool { return b.Limit > 0 }):
		return "nothing changed: a " + action + " does not affect a bucket with the limit 0"
	}
	return ""
}
