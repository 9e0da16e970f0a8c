package fastjson

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"reflect"
	"strconv"
	"strings"
)

// id is a string that a body may also give as an integer, of any length.
type id string

// isID reports whether a field is an [id].
func isID(field jsontext.Pointer) bool {
	switch field.LastToken() {
	case "account", "application", "ticket", "channel", "guild", "message", "reporter", "phone", "code", "key", "group", "starts":
		return true
	}
	return field.Parent() == "/params"
}

// maxExact is the largest float64 to which no other integer rounds.
const maxExact = 1<<53 - 1

var errInexactID = errors.New("this number has a fraction or may have lost digits; send the ID as a string")

// decodeID reads an [id] that is given as a number.
func decodeID(dec *jsontext.Decoder, into *string) error {
	if dec.PeekKind() != '0' || !isID(dec.StackPointer()) {
		return errors.ErrUnsupported
	}
	number, err := dec.ReadValue()
	if err != nil {
		return err
	}
	text := string(number)
	if strings.ContainsAny(text, ".eE") { // The client has kept the ID in a float.
		n, ok := parseWhole(text)
		if !ok || n < -maxExact || n > maxExact {
			return errInexactID
		}
		text = strconv.FormatInt(n, 10)
	}
	*into = text
	return nil
}

// decodeWhole reads a whole number in any notation, such as 2.0 or 1e+06.
func decodeWhole(dec *jsontext.Decoder, into *int64) error {
	if dec.PeekKind() != '0' {
		return errors.ErrUnsupported
	}
	number, err := dec.ReadValue()
	if err != nil {
		return err
	}
	n, ok := parseWhole(string(number))
	if !ok {
		return &json.SemanticError{JSONKind: '0', JSONValue: number.Clone(), GoType: reflect.TypeFor[int64]()}
	}
	*into = n
	return nil
}

// parseWhole returns the value of a valid JSON number if it is exactly an int64. A float64 would
// round, and math/big would compute any power of ten that the client asks for.
func parseWhole(number string) (n int64, ok bool) {
	mantissa, exponent, _ := strings.Cut(strings.ToLower(number), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimRight(whole+fraction, "0")
	if digits == "" || digits == "-" {
		return 0, true
	}
	zeros, _ := strconv.ParseInt(exponent, 10, 32) // An empty exponent gives 0, and a huge one saturates.
	zeros += int64(len(whole) - len(digits))
	if zeros < 0 || zeros > 18 {
		return 0, false
	}
	n, err := strconv.ParseInt(digits+strings.Repeat("0", int(zeros)), 10, 64)
	return n, err == nil
}

// id reads a string, or the digits of an integer.
func (r *reader) id(into *string) bool {
	r.space()
	if strings.HasPrefix(r.text[r.at:], `"`) {
		return r.string(into)
	}
	number := r.text[r.at:]
	unsigned := strings.TrimPrefix(number, "-")
	rest := strings.TrimLeft(unsigned, "0123456789") // If a fraction follows, the caller gives up.
	*into = number[:len(number)-len(rest)]
	r.at += len(*into)
	digits := len(unsigned) - len(rest)
	return digits == 1 || digits > 1 && unsigned[0] != '0'
}
