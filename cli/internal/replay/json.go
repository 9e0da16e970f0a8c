package replay

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
)

var errJSON = errors.New("not one whole JSON object")

// readJSON reads an object that is a request, or that wraps one.
func (p *parser) readJSON(r *rawEntry, line []byte, wrappers int) error {
	if !p.json.extract(line) {
		return errJSON
	}
	err := p.readFields(r)
	missing, ok := err.(*missingFields)
	if !ok {
		return err
	}
	if err := p.readEnvelope(r, wrappers-1); err != errNoEnvelope {
		return err
	}
	missing.object = line
	return missing
}

// extractor finds fields of a JSON object. The name a.b matches {"a":{"b":1}} and {"a.b":1}.
type extractor struct {
	fields []*field          // fields has all fields except root.
	named  map[string]*field // named has the fields by name, including the objects around them.
	root   field

	input   bytes.Buffer
	decoder jsontext.Decoder
}

// field is a field that the parser wants from each line.
type field struct {
	name     string
	value    string     // value is the field's value in the latest line, or empty.
	seen     bool       // seen is true if any line has had a value.
	whole    bool       // whole makes value hold the JSON of an object.
	isObject bool       // isObject is true if value is such JSON.
	members  [][]member // members has the fields below this one, at any depth, indexed by the length of their keys.

	mayBeBoolean bool // mayBeBoolean makes true and false count as values.
}

type member struct {
	key string
	*field
}

func (f *field) addMember(key string, below *field) {
	for len(f.members) <= len(key) {
		f.members = append(f.members, nil)
	}
	f.members[len(key)] = append(f.members[len(key)], member{key, below})
}

// member returns the field below f with that key, or nil. It is faster than a map.
func (f *field) member(key string) *field {
	if len(key) >= len(f.members) {
		return nil
	}
	for _, m := range f.members[len(key)] {
		if m.key == key {
			return m.field
		}
	}
	return nil
}

func newExtractor(names []string) *extractor {
	x := &extractor{named: make(map[string]*field)}
	for _, name := range names {
		x.field(name)
	}
	return x
}

// field returns the field with that name, which it adds if necessary.
func (x *extractor) field(name string) *field {
	if f := x.named[name]; f != nil {
		return f
	}
	f := &field{name: name}
	x.fields = append(x.fields, f)
	x.named[name] = f
	x.root.addMember(name, f)
	for i, c := range name {
		if c == '.' {
			x.field(name[:i]).addMember(name[i+1:], f)
		}
	}
	return f
}

var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

func (x *extractor) clear() {
	for _, f := range x.fields {
		f.value = ""
	}
}

// extract sets the values of the fields, and reports whether the line is valid.
func (x *extractor) extract(line []byte) bool {
	x.clear()
	x.input = *bytes.NewBuffer(line)
	x.decoder.Reset(&x.input, lenient...)
	return x.root.read(&x.decoder) == nil && x.decoder.InputOffset() == int64(len(line))
}

// read reads the field's value. It ignores null.
func (f *field) read(d *jsontext.Decoder) error {
	f.isObject = f.whole && len(f.members) == 0 && d.PeekKind() == '{'
	if f.isObject {
		object, err := d.ReadValue()
		f.value = string(object)
		return err
	}
	token, err := d.ReadToken()
	switch token.Kind() {
	case '"', '0':
		f.value = present(token.String())
	case 't', 'f':
		if f.mayBeBoolean {
			f.value = token.String()
		}
	case '[':
		f.value, err = readList(d)
	case '{':
		err = f.readMembers(d)
	}
	f.seen = f.seen || f.value != ""
	return err
}

func (f *field) readMembers(d *jsontext.Decoder) error {
	for {
		token, err := d.ReadToken()
		if token.Kind() != '"' {
			return err
		}
		if member := f.member(token.String()); member != nil {
			err = member.read(d)
		} else {
			_, err = d.ReadValue()
		}
		if err != nil {
			return err
		}
	}
}

// readList joins the strings of an array with commas, like the values of an HTTP header.
func readList(d *jsontext.Decoder) (string, error) {
	var list []byte
	for depth := d.StackDepth(); d.StackDepth() >= depth; {
		token, err := d.ReadToken()
		if err != nil {
			return "", err
		}
		if token.Kind() == '"' {
			list = append(append(list, token.String()...), ',')
		}
	}
	return string(bytes.Trim(list, ",")), nil
}
