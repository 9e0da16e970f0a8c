package weir

import (
	"encoding/json"
	"strconv"
	"unicode/utf8"
)

// writer encodes a request as JSON. It avoids the reflection of encoding/json, which would take
// more time than the rest of the client.
type writer []byte

// member writes the name of a field, which must need no escapes. The caller writes the value.
func (w *writer) member(name string) {
	w.comma()
	*w = append(append(append(*w, '"'), name...), '"', ':')
}

// key is like member, but escapes the name.
func (w *writer) key(name string) {
	w.comma()
	w.string(name)
	*w = append(*w, ':')
}

func (w *writer) comma() {
	if (*w)[len(*w)-1] != '{' {
		*w = append(*w, ',')
	}
}

// text writes a string field unless it is empty.
func (w *writer) text(name, value string) {
	if value != "" {
		w.member(name)
		w.string(value)
	}
}

// bool writes a field unless the value is nil.
func (w *writer) bool(name string, value *bool) {
	if value != nil {
		w.member(name)
		*w = strconv.AppendBool(*w, *value)
	}
}

// flag writes a field if the value is true.
func (w *writer) flag(name string, value bool) {
	if value {
		w.bool(name, &value)
	}
}

// int writes a field unless the value is nil.
func (w *writer) int(name string, value *int) {
	if value != nil {
		w.member(name)
		*w = strconv.AppendInt(*w, int64(*value), 10)
	}
}

// texts writes a field with an array of strings unless the array is empty.
func (w *writer) texts(name string, values []string) {
	if len(values) > 0 {
		w.list(name, values)
	}
}

// list writes a field with an array of strings, even an empty one.
func (w *writer) list(name string, values []string) {
	w.member(name)
	*w = append(*w, '[')
	for i, value := range values {
		if i > 0 {
			*w = append(*w, ',')
		}
		w.string(value)
	}
	*w = append(*w, ']')
}

func (w *writer) string(value string) {
	for i := range len(value) {
		if c := value[i]; c < ' ' || c == '"' || c == '\\' || c >= utf8.RuneSelf {
			quoted, _ := json.Marshal(value) // cannot fail for a string
			*w = append(*w, quoted...)
			return
		}
	}
	*w = append(append(append(*w, '"'), value...), '"')
}
