package fastjson

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
	"unsafe"

	"weir/leaky"
	"weir/policy"
)

// Checks is the body of POST /v1/check.
type Checks struct {
	Action leaky.Action
	Limits []policy.Limit // Limits has strings that may share the memory of the body.
	Each   bool           // Each is true if every check is decided on its own. Otherwise a take spends from all or from none.

	// Hold and ReservedAt come from the answer to an earlier take. Hold identifies the slots to release or renew, and ReservedAt
	// directs a charge or a refund to the take's period.
	Hold, ReservedAt string
}

// rawChecks has the fields of a body for POST /v1/check, before they are validated.
type rawChecks struct {
	// action is a word such as take or peek. mode is "all" or "each", for checks that are decided together or each on its own. hold
	// identifies the slots of an earlier take, and reservedAt is that take's time, which selects its period.
	action, mode, hold, reservedAt string
	limits                         []policy.Limit
}

// ReadChecks reads the body of POST /v1/check. It appends the limits to the given list.
func ReadChecks(body []byte, to []policy.Limit) (c Checks, err error) {
	raw, ok := readChecksFast(unsafe.String(unsafe.SliceData(body), len(body)), to)
	if !ok {
		if raw, err = readChecksStrictly(body, to); err != nil {
			return c, err
		}
	}
	if raw.mode != "" && raw.mode != "all" && raw.mode != "each" {
		return c, &policy.FieldError{Field: "mode", Detail: fmt.Sprintf("%q is neither all nor each", raw.mode)}
	}
	action, err := policy.ParseAction(raw.action)
	if err != nil {
		return c, err
	}
	return Checks{action, raw.limits, raw.mode == "each", raw.hold, raw.reservedAt}, validateCount(len(raw.limits))
}

func readChecksFast(text string, to []policy.Limit) (raw rawChecks, ok bool) {
	in := reader{text: text}
	raw.limits = to
	ok = in.checks(&raw) && in.end()
	return raw, ok
}

func readChecksStrictly(body []byte, to []policy.Limit) (rawChecks, error) {
	var b struct {
		Action string `json:"action"`
		Checks List[struct {
			policy.Limit
			Units    *int64    `json:"limit"` // The limit is required, because 0 is a ban.
			Cost     *int64    `json:"cost"`  // The cost is 1 by default.
			BlockFor durations `json:"block_for"`
		}] `json:"checks"`
		Mode       string `json:"mode"`
		Hold       string `json:"hold"`
		ReservedAt string `json:"reserved_at"`
	}
	if err := Decode(body, &b); err != nil {
		return rawChecks{}, err
	}
	if len(b.Checks) > MaxElements {
		return rawChecks{}, validateCount(len(b.Checks))
	}
	for i, check := range b.Checks {
		if check.Units == nil {
			return rawChecks{}, &policy.FieldError{Field: fmt.Sprintf("checks[%d].limit", i), Detail: fmt.Sprintf("missing; it is a number from 0 to %d", leaky.MaxLimit)}
		}
		limit := check.Limit
		limit.Limit, limit.Cost = *check.Units, 1
		limit.BlockFor = string(check.BlockFor)
		if check.Cost != nil {
			limit.Cost = *check.Cost
		}
		to = append(to, limit)
	}
	return rawChecks{b.Action, b.Mode, b.Hold, b.ReservedAt, to}, nil
}

// durations is a string, or a list of strings, which it joins with commas.
type durations string

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (d *durations) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	if dec.PeekKind() != '[' {
		return json.UnmarshalDecode(dec, (*string)(d))
	}
	var list List[string]
	err := json.UnmarshalDecode(dec, &list)
	*d = durations(cmp.Or(strings.Join(list, ","), "[]")) // An empty list must fail as an invalid duration.
	return err
}

// List is a list that stops growing at MaxElements+1: a longer one is an error anyway, and
// short elements could take many times the memory of the body.
type List[T any] []T

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *List[T]) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	if dec.PeekKind() != '[' {
		return json.UnmarshalDecode(dec, (*[]T)(l))
	}
	if _, err := dec.ReadToken(); err != nil {
		return err
	}
	for dec.PeekKind() != ']' {
		if len(*l) > MaxElements {
			if err := dec.SkipValue(); err != nil {
				return err
			}
			continue
		}
		var element T
		if err := json.UnmarshalDecode(dec, &element); err != nil {
			return err
		}
		*l = append(*l, element)
	}
	_, err := dec.ReadToken()
	return err
}
