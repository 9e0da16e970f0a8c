package fastjson

import (
	"reflect"
	"slices"

	"weir/policy"
)

// HintedError is the error for an unknown field whose purpose can be guessed. The hint is no part of the
// detail, because clients match that text.
type HintedError struct {
	*policy.FieldError
	Hint string
}

func (e *HintedError) Unwrap() error { return e.FieldError }

// hints explains unknown fields that people often send. A hint applies only in an object that has the Go field named by meant.
var hints = []struct {
	meant   string
	unknown []string
	text    string
}{
	{"Flags", []string{"plan", "plans", "tier", "flag"}, "a plan is a flag; put it into the list flags"},
	{"Action", []string{"peek"}, "set action to peek, or leave this field out for a take"},
	{
		"Caller", []string{"account", "user", "ip", "flags", "plan", "tier"},
		"put it into caller, which has account, ip, and the plan in the list flags",
	},
	{
		"Checks", []string{"check", "key", "group", "limit", "window", "period", "fixed", "rolling", "burst", "cost", "block_for"},
		"put each check into the list checks",
	},
}

// withHint adds a hint to the error for an unknown field, if there is one for that name and object.
func withHint(e *policy.FieldError, name string, object reflect.Type) error {
	if object == nil || object.Kind() != reflect.Struct {
		return e
	}
	for _, hint := range hints {
		if _, fits := object.FieldByName(hint.meant); fits && slices.Contains(hint.unknown, name) {
			return &HintedError{e, hint.text}
		}
	}
	return e
}
