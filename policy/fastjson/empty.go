package fastjson

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"unsafe"

	"weir/policy"
)

// PHP writes an empty map as [], and Lua writes an empty list as {}. So emptyUnmarshalers accepts either for the value of a
// field, as the fast reader does.
var emptyUnmarshalers = json.JoinUnmarshalers(
	emptyAs[[]string]("[]"), emptyAs[map[string]string]("{}"), emptyAs[map[string]int64]("{}"),
	emptyAs[policy.Caller]("{}"), emptyAs[policy.Subject]("{}"), emptyAs[policy.Test]("{}"),
)

// emptyAs returns an unmarshaler that reads text in place of a field's [] or {}.
func emptyAs[T any](text string) *json.Unmarshalers {
	return json.UnmarshalFromFunc(func(dec *jsontext.Decoder, into *T) error {
		rest := dec.UnreadBuffer() // Decode has the whole body in memory.
		ahead := reader{text: unsafe.String(unsafe.SliceData(rest), len(rest))}
		if !ahead.eat(':') || !ahead.empty() {
			return errors.ErrUnsupported
		}
		if err := dec.SkipValue(); err != nil {
			return err
		}
		return json.Unmarshal([]byte(text), into)
	})
}

// empty skips [] or {} if one of them comes next.
func (r *reader) empty() bool {
	from := r.at
	if r.eat('[') && r.eat(']') {
		return true
	}
	r.at = from
	if r.eat('{') && r.eat('}') {
		return true
	}
	r.at = from
	return false
}

// dropUnsetLists removes the empty lists that mean nothing in this request. Generated clients send them for unset fields.
func dropUnsetLists(q *policy.Request) {
	hasRoute := q.Route != "" || q.Path != ""
	if hasRoute && len(q.Buckets) == 0 {
		q.Buckets = nil
	}
	if q.Action != "refund" && len(q.Undo) == 0 { // A refund without undo would give back to every bucket.
		q.Undo = nil
	}
}
