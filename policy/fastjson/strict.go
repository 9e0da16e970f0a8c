package fastjson

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"

	"weir/policy"
)

var strictOptions = json.JoinOptions(json.RejectUnknownMembers(true), json.WithUnmarshalers(json.JoinUnmarshalers(
	emptyUnmarshalers, json.UnmarshalFromFunc(decodeStrings), json.UnmarshalFromFunc(decodeLimits),
	json.UnmarshalFromFunc(decodeID), json.UnmarshalFromFunc(decodeWhole),
)))

// trimBOM removes a byte order mark, which RFC 8259 lets parsers ignore.
func trimBOM(text []byte) []byte { return bytes.TrimPrefix(text, []byte("\ufeff")) }

// Decode reads one JSON text strictly: an unknown or repeated member, a wrong type,
// invalid UTF-8, and anything after the text are errors.
func Decode(text []byte, into any) error {
	if bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff")) {
		return &policy.FieldError{Detail: "the body is UTF-16; send UTF-8"}
	}
	err := json.Unmarshal(trimBOM(text), into, strictOptions)
	if err == nil {
		return nil
	}
	semantic, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		e := malformed(err)
		if syntactic, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			e.Field = fieldPath(syntactic.JSONPointer)
		}
		return e
	}
	e := &policy.FieldError{Field: fieldPath(semantic.JSONPointer)}
	switch {
	case errors.Is(semantic.Err, json.ErrUnknownName):
		e.Detail = "unknown member"
		return withHint(e, semantic.JSONPointer.LastToken(), semantic.GoType)
	case errors.Is(semantic.Err, errTooManyStrings), errors.Is(semantic.Err, errInexactID), errors.Is(semantic.Err, policy.ErrSeconds):
		e.Detail = semantic.Err.Error()
	case e.Field == "" && semantic.GoType != nil:
		e.Detail = fmt.Sprintf("a JSON object is wanted, not %s", kindName(semantic.JSONKind))
	case semantic.GoType != nil:
		e.Detail = fmt.Sprintf("%s is wanted, not %s", wanted(semantic.GoType.Kind().String()), got(semantic))
	default:
		e.Detail = "the value does not fit this member"
	}
	return e
}

// DecodeElement is [Decode] for an element of a long list. Most elements need none of our unmarshalers, so it first tries without
// them. That saves about a seventh of the time of importing overrides, as measured with both builds importing at the same time.
func DecodeElement[T any](text []byte) (T, error) {
	hasNull := bytes.Contains(text, []byte("null")) // Only decodeLimits reads a null limit correctly.
	isShort := len(text) < MaxStrings
	if isShort && !hasNull {
		var plain T
		if json.Unmarshal(text, &plain, json.RejectUnknownMembers(true)) == nil {
			return plain, nil
		}
	}
	var value T
	err := Decode(text, &value)
	return value, err
}

// MaxStrings is the longest list of strings in a request: short strings take many times
// the memory of the body.
const MaxStrings = 1024

var errTooManyStrings = fmt.Errorf("more than %d elements", MaxStrings)

// decodeStrings reads a list of strings like the library, but limits its length.
func decodeStrings(dec *jsontext.Decoder, into *[]string) error {
	if dec.PeekKind() != '[' {
		return errors.ErrUnsupported
	}
	if _, err := dec.ReadToken(); err != nil {
		return err
	}
	list := []string{}
	for dec.PeekKind() != ']' {
		if len(list) == MaxStrings {
			return errTooManyStrings
		}
		var s string
		if err := json.UnmarshalDecode(dec, &s); err != nil {
			return err
		}
		list = append(list, s)
	}
	if _, err := dec.ReadToken(); err != nil {
		return err
	}
	*into = list
	return nil
}

// decodeLimits reads the limits or costs of a request. It leaves out those that are null, as a database
// has it for a customer without a limit of its own. The library would read 0, which is a ban.
func decodeLimits(dec *jsontext.Decoder, into *map[string]int64) error {
	var limits map[string]*int64
	if err := json.UnmarshalDecode(dec, &limits); err != nil {
		return err
	}
	if limits == nil { // null counts as left out, but an empty object does not.
		return nil
	}
	*into = make(map[string]int64)
	for name, limit := range limits {
		if limit != nil {
			(*into)[name] = *limit
		}
	}
	return nil
}

// malformed returns the error for a text that is not JSON.
func malformed(err error) *policy.FieldError {
	e := &policy.FieldError{Detail: "this is not JSON"}
	var syntactic *jsontext.SyntacticError
	switch {
	case errors.As(err, &syntactic):
		e.Detail = syntaxDetail(syntactic)
	case errors.Is(err, errTrailing):
		e.Detail = errTrailing.Error()
	}
	return e
}

var errTrailing = errors.New("something follows the JSON text")

func syntaxDetail(err *jsontext.SyntacticError) string {
	if errors.Is(err.Err, jsontext.ErrDuplicateName) {
		return "the member is given twice"
	}
	cause := "unexpected end"
	if err.Err != nil && !errors.Is(err.Err, io.ErrUnexpectedEOF) && !errors.Is(err.Err, io.EOF) {
		cause = err.Err.Error()
	}
	return fmt.Sprintf("malformed JSON at byte %d: %s", err.ByteOffset, cause)
}

// atEnd returns an error if the decoder has more to read.
func atEnd(dec *jsontext.Decoder) error {
	switch _, err := dec.ReadToken(); {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return err
	}
	return errTrailing
}

// fieldPath converts a JSON pointer into the path of a member, as in "caller.flags[2]". It
// cuts paths that are deeper or longer than any valid one.
func fieldPath(pointer jsontext.Pointer) string {
	const deepest, longest = 8, 512
	var b strings.Builder
	depth := 0
	for token := range pointer.Tokens() {
		if depth++; depth > deepest || b.Len()+len(token) > longest {
			b.WriteString("…")
			break
		}
		switch {
		case token != "" && strings.Trim(token, "0123456789") == "":
			b.WriteString("[" + token + "]")
		case b.Len() == 0:
			b.WriteString(token)
		default:
			b.WriteString("." + token)
		}
	}
	return b.String()
}

func wanted(goKind string) string {
	switch goKind {
	case "string", "ptr":
		return "a string"
	case "bool":
		return "true or false"
	case "slice":
		return "an array"
	case "map", "struct":
		return "an object"
	case "int64":
		return "an integer"
	}
	return "another type"
}

func got(err *json.SemanticError) string {
	if err.JSONKind == '0' && len(err.JSONValue) > 0 && len(err.JSONValue) <= 40 {
		return string(err.JSONValue)
	}
	return kindName(err.JSONKind)
}

func kindName(kind jsontext.Kind) string {
	switch kind {
	case 'n':
		return "null"
	case 't', 'f':
		return "a boolean"
	case '"':
		return "a string"
	case '0':
		return "a number"
	case '{':
		return "an object"
	case '[':
		return "an array"
	}
	return "that"
}
