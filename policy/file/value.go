package file

import "strconv"

// A field that is null, as Terraform prints an unset one, is absent. But a null key, counts, limit or route is an
// error, and null in a response's body stays null.

// kind is the type of a [value].
type kind uint8

const (
	other   kind = iota // other is any value that no policy uses, such as a tag.
	literal             // literal is a number or a boolean.
	text                // text is a string, with or without quotes.
	mapping
	list
)

// value is one value of the file.
type value struct {
	name   string   // name is what messages call the value, such as: the limit of bucket "a".
	key    string   // key is the value's name in its mapping, if it is in one.
	line   int      // line is the line of the key, or that of the value if it has no key.
	kind   kind     // kind says whether the value is a number or boolean, a text, a mapping, a list, or something else.
	text   string   // text is a scalar as it is written, without quotes. For the kind other, it describes the value.
	quoted bool     // quoted is true if the scalar is written in quotes, or as a block. Messages then show it in quotes.
	values []*value // values has the entries of a mapping or the items of a list.
	scalar any      // scalar is a string, bool, int64 or float64 in the files of domains. It is nil for other values.
	isNull bool     // isNull is true if the value is written as null or ~, rather than left out.
	// merged is true if a merge key (<<) has put the value into its mapping, so that another entry may replace it without a
	// complaint.
	merged bool
}

// String returns the value as messages show it.
func (v *value) String() string {
	switch v.kind {
	case other:
		return v.text
	case mapping:
		return "a mapping"
	case list:
		return "a list"
	}
	if quoted := strconv.Quote(v.text); v.quoted || quoted != `"`+v.text+`"` {
		return quoted
	}
	return v.text
}

func (v *value) isScalar() bool { return v.kind == text || v.kind == literal }
