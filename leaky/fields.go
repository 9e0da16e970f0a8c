package leaky

import (
	"iter"
	"math/bits"
)

// Fields is a set of the fields of a limit that depend on its kind, such as window or burst. Policy files and checks spell them
// alike.
type Fields uint16

// The fields up to FieldRolling choose a kind. The others are options of some kinds.
const (
	FieldWindow Fields = 1 << iota
	FieldPeriod
	FieldHold
	FieldFixed
	FieldRolling

	FieldCounts
	FieldZone
	FieldStarts
	FieldReport
	FieldNotify
	FieldBurst
	FieldWait
	FieldPause
	FieldEndsIn

	// ChoosingFields has the fields that choose a kind.
	ChoosingFields = FieldCounts - 1
	// AllFields has all fields.
	AllFields = FieldEndsIn<<1 - 1
)

var fieldNames = [...]string{
	"window", "period", "hold", "fixed", "rolling",
	"counts", "zone", "starts", "report", "notify", "burst", "wait", "pause", "ends_in",
}

// String returns the name of the first field, or "" for the empty set.
func (f Fields) String() string {
	if f == 0 {
		return ""
	}
	return fieldNames[bits.TrailingZeros16(uint16(f))]
}

// Noun returns the name of a field that chooses a kind, with the article that it has in "a bucket with a window".
func (f Fields) Noun() string {
	if f == FieldWindow || f == FieldPeriod {
		return "a " + f.String()
	}
	return f.String()
}

// If returns f if given is true, and otherwise the empty set.
func (f Fields) If(given bool) Fields {
	if !given {
		return 0
	}
	return f
}

// First returns the first field of the set.
func (f Fields) First() Fields { return f & -f }

// Last returns the last field of the set.
func (f Fields) Last() Fields { return Fields(1 << bits.Len16(uint16(f)) >> 1) }

// Each yields the single fields of the set.
func (f Fields) Each() iter.Seq[Fields] {
	return func(yield func(Fields) bool) {
		for rest := f; rest != 0; rest &= rest - 1 {
			if !yield(rest.First()) {
				return
			}
		}
	}
}

// ChooseKind returns the kind of a limit with the given fields, and the stray fields that this kind does not accept. If no field
// chooses a kind, the result is [Bucket]. If several do, any other field wins over window, and among those the first wins.
func ChooseKind(given Fields) (kind *Traits, stray Fields) {
	kind = &kinds[0]
	if others := given & ChoosingFields &^ FieldWindow; others != 0 {
		kind = accepting(others.First())
	}
	return kind, given &^ (kind.Field | kind.Options)
}

// OwnerOfOption returns the field that a limit must have to use an option, such as period for zone. It returns the empty set if
// several fields permit the option.
func OwnerOfOption(option Fields) Fields {
	var owners Fields
	for i := range kinds {
		owners |= kinds[i].Field.If(kinds[i].Accepts(option))
	}
	return owners.If(bits.OnesCount16(uint16(owners)) == 1)
}

// Accepts reports whether a limit of this kind may have the field.
func (t *Traits) Accepts(field Fields) bool { return (t.Field|t.Options)&field != 0 }

// accepting returns the first kind that accepts the field.
func accepting(field Fields) *Traits {
	for i := range kinds {
		if kinds[i].Accepts(field) {
			return &kinds[i]
		}
	}
	return &unknownKind
}
