package replay

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"weir/internal/english"
)

const maxListed = 60 // maxListed bounds the field names in a message.

// missingFields is the error for named fields that match no schema.
type missingFields struct {
	parts []string // parts lists the missing parts: time, method or path.
	named []string // named has the fields that the user has named for these parts.

	// object is the line's JSON, valid until the next line. A line with columns sets the next two fields instead.
	object          []byte
	columns, values []string
}

func (p *parser) missing(s *schema[[]*field]) *missingFields {
	m := new(missingFields)
	require := func(part, flag string, fields []*field) {
		if first(fields) == "" {
			if m.parts = append(m.parts, part); flag != "" {
				m.named = append(m.named, fmt.Sprintf("%q", flag))
			}
		}
	}
	require("time", p.Time, s.time)
	require("method", p.Method, s.method)
	require("path", p.Path, s.path)
	return m
}

func (m *missingFields) Error() string {
	text := "no " + english.List(m.parts, "or") + " in the known fields"
	if len(m.named) > 0 {
		text += ", and no value in " + english.List(m.named, "or")
	}
	return text
}

// advice explains an unreadable line, and what to do about it.
type advice struct {
	text  string
	line  int64
	worth int // worth is higher for a line that looks more like a request. Logs often begin with other messages.
}

func advise(cause error) advice {
	if m, ok := cause.(*missingFields); ok {
		return m.advise()
	}
	if cause != errFormat {
		return advice{text: cause.Error(), worth: 3}
	}
	return advice{text: cause.Error() + `
Convert each request to a line of JSON, for example with awk or jq:
  {"ts":"2026-03-02T09:00:01Z","request":{"client_ip":"192.0.2.1","method":"GET","uri":"/orders/7"}}`}
}

// advise lists the fields, and proposes flags.
func (m *missingFields) advise() advice {
	names, values, list := m.columns, m.values, ""
	if m.object != nil {
		names, values, list = flatten(m.object)
	}
	found, flags := map[string]string{}, ""
	var otherPath candidate
	for _, g := range guesses {
		var best candidate
		if candidates := g.candidates(names, values); g.flag == "path" {
			best, otherPath = choosePath(candidates)
		} else if len(candidates) > 0 {
			best = candidates[0]
		}
		if best.name != "" {
			found[g.flag] = best.value
		}
		flags += fmt.Sprintf(" --%s-field %s", g.flag, shellWord(cmp.Or(best.name, "FIELD")))
	}
	if list != "" && found["path"] == "" {
		filter := fmt.Sprintf(".[%q][]", list)
		return advice{worth: 2, text: fmt.Sprintf("the field %s holds a list of objects\nGive each a line of its own: jq -c %s FILE", printable(list), shellWord(filter))}
	}
	if slices.Contains(names, "request_time") { // nginx
		flags += " --duration-field request_time"
	}
	a := advice{worth: 1 + len(found)}
	a.text = fmt.Sprintf("%v\nIts fields are: %s\nTry:%s%s", m, listNames(names), flags, sampleRequest(found))
	if otherPath.name != "" {
		a.worth++ // This line is the better example: in others, the rewritten path may equal the client's.
		path := printable(fmt.Sprintf("%.200s", pathOf(otherPath.value)))
		a.text += fmt.Sprintf("\nThe field %s has another path, %s; choose the one that weir will be asked about", otherPath.name, path)
	}
	return a
}

// listNames joins the first names with commas.
func listNames(names []string) string {
	var listed []string
	for _, name := range names[:min(len(names), maxListed)] {
		listed = append(listed, printable(name))
	}
	if len(names) > maxListed {
		listed = append(listed, "…")
	}
	return strings.Join(listed, ", ")
}

// sampleRequest shows the request that the proposed fields make, so that a reader can spot a wrong field. It returns "" if the
// time, method or path is missing.
func sampleRequest(found map[string]string) string {
	method, _, _ := strings.Cut(found["method"], " ")
	at, ok := parseTime(found["time"])
	if !ok || method == "" || found["path"] == "" {
		return ""
	}
	text := fmt.Sprintf("%s %.200s", method, pathOf(found["path"]))
	if address := found["address"]; address != "" {
		text += " from " + lastOf(address)
	}
	return "\nWith these, the line is: " + printable(text) + " at " + at.UTC().Format("2006-01-02 15:04:05 UTC")
}

var plainWord = regexp.MustCompile(`^[\w@./:-]+$`)

func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

var listOfObjects = regexp.MustCompile(`^\s*:\s*\[\s*\{`)

// flatten returns the fields of a valid JSON object, with names as the flags take them. It leaves out long names.
// list is the first field at the top that holds a list of objects.
func flatten(object []byte) (names, values []string, list string) {
	d := jsontext.NewDecoder(bytes.NewBuffer(object), lenient...)
	var walk func(prefix string)
	walk = func(prefix string) {
		d.ReadToken() // the opening brace
		for key, _ := d.ReadToken(); key.Kind() == '"'; key, _ = d.ReadToken() {
			switch name := prefix + key.String(); {
			case len(name) > 100 || len(names) > 10*maxListed:
				d.SkipValue()
			case d.PeekKind() == '{':
				walk(name + ".")
			default:
				var f field
				start := d.InputOffset()
				f.read(d)
				if prefix == "" && listOfObjects.Match(object[start:d.InputOffset()]) {
					list = cmp.Or(list, name)
				}
				names, values = append(names, name), append(values, f.value)
			}
		}
	}
	walk("")
	return names, values, list
}
