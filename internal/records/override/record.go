package override

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The package comment describes the layout of a record.
const (
	version   = 1
	separator = "\x00"
)

// These are the tags of the fields, in the order of the encoding. Each comment says what the field's string and number hold.
const (
	tagBlocked    = 1 + iota
	tagPlan       // neither; the tag means that the override sets the flags, perhaps to none
	tagFlag       // string
	tagLimit      // string: bucket; number
	tagExtra      // string: bucket; number
	tagBillingDay // number
	tagZone       // string
	tagUntil      // number: Unix nanoseconds
	tagAt         // number: Unix nanoseconds
	tagBy         // string
	tagReason     // string
	tagVerified
)

// Key returns the key of the record of an override. No part may contain the byte 0.
func Key(s Subject, name string) string { return s.Param + separator + s.Value + separator + name }

// ParseKey is the inverse of [Key].
func ParseKey(key string) (s Subject, name string, ok bool) {
	s.Param, key, _ = strings.Cut(key, separator)
	s.Value, name, ok = strings.Cut(key, separator)
	return s, name, ok && s.Value != "" && !strings.Contains(name, separator)
}

// Encode returns the override as a record. Its numbers must not be negative, and its times must lie
// between 1970 and 2262.
func (o *Override) Encode() (key, value string) {
	b := append(make([]byte, 0, 128), version)
	add := func(present bool, tag byte, text string, number int64) {
		if present {
			b = binary.AppendUvarint(append(b, tag), uint64(len(text)))
			b = binary.AppendUvarint(append(b, text...), uint64(number))
		}
	}
	addAmounts := func(tag byte, amounts map[string]int64) {
		buckets := make([]string, 0, 8) // slices.Sorted would allocate, which slows imports down.
		for bucket := range amounts {
			buckets = append(buckets, bucket)
		}
		slices.Sort(buckets)
		for _, bucket := range buckets {
			add(true, tag, bucket, amounts[bucket])
		}
	}
	add(o.Blocked, tagBlocked, "", 0)
	add(o.Flags != nil, tagPlan, "", 0)
	for _, flag := range o.Flags {
		add(true, tagFlag, flag, 0)
	}
	addAmounts(tagLimit, o.Limits)
	addAmounts(tagExtra, o.Extra)
	add(o.BillingDay != 0, tagBillingDay, "", int64(o.BillingDay))
	add(o.Zone != "", tagZone, o.Zone, 0)
	add(!o.Until.IsZero(), tagUntil, "", o.Until.UnixNano())
	add(!o.At.IsZero(), tagAt, "", o.At.UnixNano())
	add(o.By != "", tagBy, o.By, 0)
	add(o.Reason != "", tagReason, o.Reason, 0)
	add(o.Verified, tagVerified, "", 0)
	return Key(o.Subject, o.Name), string(b)
}

// Decode is the inverse of [Override.Encode]. Times are in UTC.
func Decode(key, value string) (Override, error) {
	t, err := newTerms(key, value)
	if err != nil {
		return Override{}, err
	}
	return t.decode(), nil
}

var errMalformed = errors.New("override: malformed record")

// newTerms validates a record, and returns the terms of that override alone.
func newTerms(key, value string) (*Terms, error) {
	if _, _, ok := ParseKey(key); !ok || value == "" {
		return nil, errMalformed
	}
	if value[0] != version {
		return nil, fmt.Errorf("override: record of version %d; this release reads version %d", value[0], version)
	}
	t := &Terms{key: key, fields: value[1:], until: never}
	r := reader{rest: t.fields}
	for r.next() {
		switch {
		case r.tag == tagUntil:
			t.until = r.number
		case r.tag == tagAt:
			t.at = r.number
		case r.tag == tagBillingDay && (r.number < 1 || r.number > 31), r.tag == tagZone && r.text == "":
			return nil, errMalformed
		}
		t.tags |= 1 << r.tag
	}
	if r.rest != "" {
		return nil, errMalformed
	}
	return t, nil
}

// decode returns the first override of the terms.
func (t *Terms) decode() (o Override) {
	o.Subject, o.Name, _ = ParseKey(t.key)
	for r := (reader{rest: t.fields}); r.next(); {
		switch r.tag {
		case tagBlocked:
			o.Blocked = true
		case tagPlan:
			o.Flags = []string{}
		case tagFlag:
			o.Flags = append(o.Flags, r.text)
		case tagLimit:
			o.Limits = with(o.Limits, r.text, r.number)
		case tagExtra:
			o.Extra = with(o.Extra, r.text, r.number)
		case tagBillingDay:
			o.BillingDay = int(r.number)
		case tagZone:
			o.Zone = r.text
		case tagUntil:
			o.Until = time.Unix(0, r.number).UTC()
		case tagAt:
			o.At = time.Unix(0, r.number).UTC()
		case tagBy:
			o.By = r.text
		case tagReason:
			o.Reason = r.text
		case tagVerified:
			o.Verified = true
		}
	}
	return o
}

func with(amounts map[string]int64, bucket string, n int64) map[string]int64 {
	if amounts == nil {
		amounts = make(map[string]int64)
	}
	amounts[bucket] = n
	return amounts
}

// reader reads the fields of a record without allocating.
type reader struct {
	rest   string
	tag    byte
	text   string
	number int64
}

// next reads a field. It returns false at the end, and at a malformed field, which stays in rest.
func (r *reader) next() bool {
	if r.rest == "" {
		return false
	}
	length, rest, ok := cutNumber(r.rest[1:])
	if !ok || length > int64(len(rest)) {
		return false
	}
	r.tag, r.text = r.rest[0], rest[:length]
	if r.number, rest, ok = cutNumber(rest[length:]); ok {
		r.rest = rest
	}
	return ok
}

// cutNumber reads an unsigned varint of up to 63 bits.
func cutNumber(s string) (n int64, rest string, ok bool) {
	for i := range min(len(s), 9) {
		n |= int64(s[i]&0x7f) << (7 * i)
		if s[i] < 0x80 {
			return n, s[i+1:], true
		}
	}
	return 0, "", false
}
