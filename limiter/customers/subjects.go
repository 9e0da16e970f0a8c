package customers

import (
	"context"
	"slices"

	"weir/internal/apikey"
	"weir/internal/clientip"
	"weir/policy"
)

// ValidateSubject returns a [*policy.FieldError] if an operator names a customer by a value that no request has. It accepts
// a subject that has overrides, so that they can be listed and removed.
func (sv *Service) ValidateSubject(s Subject) error {
	if err := sv.validateSubject(s); err != nil && len(sv.Overrides(s)) == 0 {
		return err
	}
	return nil
}

func (sv *Service) validateSubject(s Subject) *policy.FieldError {
	if s.Param == apikey.Param {
		if err := sv.ValidateAPIKey(s.Value); err != nil {
			return err
		}
	}
	if sv.engine.Policy().IsShortened(s.Param, s.Value) {
		return fieldError(subjectField(s), "this name is shortened, and no override or block reaches a value above %d bytes; "+
			"peek, refund or reset with weir decide --path, or block the caller", maxSubject)
	}
	return nil
}

// ValidateAPIKey returns an error if the node is inside a proxy that hashes keys, and a value of params.key is no hash.
// The value may be a live secret, so the error does not repeat it.
func (sv *Service) ValidateAPIKey(value string) *policy.FieldError {
	if value == "" || apikey.IsHash(value) || !sv.engine.HashesKeys() {
		return nil
	}
	return fieldError("params."+apikey.Param, "this proxy knows a key only by its hash, of 32 digits 0-9 and a-f; "+
		"give the key itself with --key-stdin, as in weir why --key-stdin, or in the page's search")
}

// WithKeyOfAddress extends a question about an address by the params.key under which weir proxy counts a visitor without an API
// key. A node outside the proxy adds it only if that key has a count or an override, because middleware sends other keys.
func (sv *Service) WithKeyOfAddress(ctx context.Context, q Question) Question {
	ip, isAddress := clientip.Parse(q.IP)
	namesKey := slices.ContainsFunc(q.Subjects, func(s Subject) bool { return s.Param == apikey.Param })
	if !isAddress || namesKey || !sv.engine.Policy().CountsBy(apikey.Param) {
		return q
	}
	key := Subject{Param: apikey.Param, Value: apikey.OfAddress(ip)}
	withKey := q
	withKey.Subjects = append(slices.Clone(q.Subjects), key)
	if sv.engine.HashesKeys() || len(sv.Overrides(key)) > 0 {
		return withKey
	}
	found, _ := sv.Examine(ctx, withKey) // The caller notices an ended context by itself.
	if slices.ContainsFunc(found.Limits, func(s Standing) bool { return s.Key[key.Param] == key.Value && MayBeInUse(s) }) {
		return withKey
	}
	return q
}

// MayBeInUse reports whether a limit has a count or a penalty, or could not be read.
func MayBeInUse(s Standing) bool {
	return s.Used > 0 || s.Unread || !s.BlockedUntil.IsZero() || !s.FreeAt.IsZero()
}
