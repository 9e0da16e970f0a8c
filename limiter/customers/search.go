package customers

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"weir/internal/fair"
	"weir/internal/records/names"
)

// Customers returns up to limit subjects whose value contains the text, whatever its letter case and accents. It searches the
// subjects that have a name or an override, and the subjects in the argument others. Values that equal the text come first.
func (sv *Service) Customers(text string, limit int, others ...Subject) []Subject {
	s := search{text: fold(text), limit: limit}
	for known := range sv.engine.Names.All() {
		for param, value := range names.KeyOf(known).Subjects() {
			s.consider(Subject{Param: param, Value: value})
		}
	}
	for subject := range sv.engine.Overrides.All(sv.engine.Now().UnixNano()) {
		s.consider(subject)
	}
	for _, subject := range others {
		s.consider(subject)
	}
	return s.subjects()
}

// RefusedCustomers is like [Service.Customers] for the subjects in this node's refusals of the last ten minutes.
func (sv *Service) RefusedCustomers(text string, limit int) []Subject {
	s := search{text: fold(text), limit: limit}
	for _, r := range sv.refusals.customers(sv.engine.Now()) {
		if r.account != "" {
			s.consider(Subject{Value: r.account})
		}
		params, _ := url.ParseQuery(r.params) // This node has encoded the query.
		for name := range params {
			if value := params.Get(name); value != "" {
				s.consider(Subject{Param: name, Value: value})
			}
		}
	}
	return s.subjects()
}

// fold returns a text in lower case, and without accents.
func fold(text string) string {
	if !strings.ContainsFunc(text, func(c rune) bool { return c >= utf8.RuneSelf }) {
		return strings.ToLower(text)
	}
	return strings.Map(func(c rune) rune {
		if isAccent := 0x300 <= c && c <= 0x36f; isAccent {
			return -1
		}
		return unicode.ToLower(unicode.ToUpper(c)) // Σ has two small forms.
	}, norm.NFD.String(text))
}

// search keeps the first subjects that contain a text.
type search struct {
	text  string // text is what a value must contain, in lower case and without accents.
	limit int    // limit is the most subjects to keep.

	pacer fair.Pacer // pacer makes a search of many subjects rest, so that it does not delay decisions.
	found []match    // found has the best matches so far, at most limit, sorted and without repetitions.
}

type match struct {
	Subject
	rank int // rank is 0 if the whole value matches, and otherwise 1.
}

func (s *search) consider(subject Subject) {
	s.pacer.Step()
	value := fold(subject.Value)
	if !strings.Contains(value, s.text) {
		return
	}
	m := match{subject, min(len(value)-len(s.text), 1)}
	if n := len(s.found); n > 0 && n == s.limit && m.compare(s.found[n-1]) > 0 {
		return
	}
	at, known := slices.BinarySearchFunc(s.found, m, match.compare)
	if !known && at < s.limit {
		s.found = slices.Insert(s.found, at, m)[:min(len(s.found)+1, s.limit)]
	}
}

func (s *search) subjects() (subjects []Subject) {
	for _, m := range s.found {
		subjects = append(subjects, m.Subject)
	}
	return subjects
}

func (m match) compare(other match) int {
	return cmp.Or(cmp.Compare(m.rank, other.rank), strings.Compare(m.Value, other.Value), strings.Compare(m.Param, other.Param))
}
