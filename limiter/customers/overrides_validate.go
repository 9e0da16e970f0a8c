package customers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"weir/internal/calendar"
	"weir/policy"
)

// These are the bounds of overrides. Each decision for a subject reads all its overrides, so they must be few and small.
const (
	maxPerSubject = 16
	maxTerms      = 64   // maxTerms bounds the flags, the limits and the extras of one override.
	maxSubject    = 256  // maxSubject bounds the bytes of a param's name or value, as in requests.
	maxName       = 64   // maxName bounds the bytes of an override's name, and of its author.
	maxReason     = 256  // maxReason is in bytes.
	lastYear      = 2200 // lastYear bounds the end of an override, because Unix nanoseconds overflow in 2262.
)

func fieldError(field, format string, args ...any) *policy.FieldError {
	return &policy.FieldError{Field: field, Detail: fmt.Sprintf(format, args...)}
}

// subjectField returns the field of the API that has the subject's value.
func subjectField(s Subject) string {
	if s.Param == "" {
		return "account"
	}
	return "params." + s.Param
}

func validateText(field, text string, longest int) *policy.FieldError {
	switch {
	case len(text) > longest:
		return fieldError(field, "%d bytes, at most %d", len(text), longest)
	case !utf8.ValidString(text) || strings.ContainsRune(text, 0):
		return fieldError(field, "it is not UTF-8, or contains the character 0")
	}
	return nil
}

// validateKey returns an error if no override can have the subject and the name.
func validateKey(s Subject, name string) *policy.FieldError {
	err := validateText("params", s.Param, maxSubject)
	if err == nil && s.Value == "" {
		return fieldError(subjectField(s), "an empty value")
	}
	return cmp.Or(err, validateText(subjectField(s), s.Value, maxSubject), validateText("name", name, maxName))
}

const untidy = "it has a space or an invisible character at one end, or a control character"

// isUntidy reports whether a text has invisible characters, which usually come from copying it.
func isUntidy(name string) bool {
	invisible := func(c rune) bool { return unicode.IsSpace(c) || unicode.Is(unicode.Cf, c) }
	return strings.TrimFunc(name, invisible) != name || strings.ContainsFunc(name, unicode.IsControl)
}

// isMiscopied reports whether the subject of an override is probably a copying mistake: its value is untidy, and it has neither a
// count nor another override.
func (sv *Service) isMiscopied(ctx context.Context, o *Override) bool {
	if o.Blocked || !isUntidy(o.Subject.Value) || len(sv.Overrides(o.Subject)) > 0 {
		return false
	}
	// After an error, found is empty, so the subject seems to have no count.
	found, _ := sv.Examine(ctx, Question{Subjects: []Subject{o.Subject}})
	return !slices.ContainsFunc(found.Limits, func(s Standing) bool { return s.Used > 0 && len(s.Key) > 0 })
}

// validateOverride returns the first error that does not depend on the policy.
func validateOverride(o *Override, now time.Time) *policy.FieldError {
	err := cmp.Or(validateKey(o.Subject, o.Name), validateText("reason", o.Reason, maxReason), validateText("by", o.By, maxName))
	if err != nil {
		return err
	}
	hasTerms := o.Flags != nil || len(o.Limits) > 0 || len(o.Extra) > 0 || o.BillingDay != 0 || o.Zone != ""
	isPlainBlock := !hasTerms && !o.Until.IsZero() && o.Subject.Param != ""
	switch {
	case o.Blocked != (o.Name == BlockName):
		return fieldError("name", "a block has the name %q, and no other override does", BlockName)
	case o.Blocked && !isPlainBlock:
		return fieldError("blocked", "a block has a param and an end, and changes nothing else")
	case !o.Blocked && !hasTerms:
		return fieldError("", "the override changes nothing; give flags, limits, extra, a billing day or a zone")
	case isUntidy(o.Name):
		return fieldError("name", untidy)
	case len(o.Flags) > maxTerms:
		return fieldError("flags", "%d flags, at most %d", len(o.Flags), maxTerms)
	case o.BillingDay < 0 || o.BillingDay > 31:
		return fieldError("billing_day", "%d is not between 1 and 31", o.BillingDay)
	case !o.Until.IsZero() && !o.Until.After(now):
		return fieldError("until", "%s is in the past; it is %s now", o.Until.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	case o.Until.Year() > lastYear:
		return fieldError("until", "after the year %d; leave it out if the override never ends", lastYear)
	}
	if o.Zone != "" {
		_, err := calendar.Parse("day", o.Zone, "")
		if wrong, ok := errors.AsType[*calendar.Error](err); ok {
			return fieldError("zone", "%s", wrong.Text)
		}
	}
	return cmp.Or(validateLength("limits", o.Limits), validateLength("extra", o.Extra))
}

func validateLength(field string, amounts map[string]int64) *policy.FieldError {
	if len(amounts) > maxTerms {
		return fieldError(field, "%d buckets, at most %d", len(amounts), maxTerms)
	}
	return nil
}
