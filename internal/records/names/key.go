package names

import (
	"iter"
	"strings"
)

// Key is the readable key of a counter: parts such as "org" with their values, in the order of the bucket's key.
type Key string

// With returns the key with a further part.
func (k Key) With(part, value string) Key {
	return Key(appendText(appendText([]byte(k), part), value))
}

// All yields the parts and their values.
func (k Key) All() iter.Seq2[string, string] {
	return func(yield func(part, value string) bool) {
		for rest := string(k); rest != ""; {
			var part, value string
			part, rest, _ = cutText(rest)
			if value, rest, _ = cutText(rest); !yield(part, value) {
				return
			}
		}
	}
}

// Value returns the value of a part, or "".
func (k Key) Value(part string) string {
	for name, value := range k.All() {
		if name == part {
			return value
		}
	}
	return ""
}

// These are the parts of a key that are not params. A param with one of these names gets the prefix [ParamPrefix].
const (
	Account     = "account"
	Credential  = "credential"
	Application = "application"
	Route       = "route"

	ParamPrefix = "params."
)

// Subjects yields the params in the key with their values, and the account as the param "".
func (k Key) Subjects() iter.Seq2[string, string] {
	return func(yield func(param, value string) bool) {
		hasAccount := false
		for part, value := range k.All() {
			switch part {
			case Credential, Application, Route:
				continue
			case Account:
				if hasAccount { // A key with both account and caller has the account twice.
					continue
				}
				hasAccount = true
				part = ""
			}
			if !yield(strings.TrimPrefix(part, ParamPrefix), value) {
				return
			}
		}
	}
}
