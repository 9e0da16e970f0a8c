package customers

import (
	"cmp"
	"slices"
	"strings"

	"weir/internal/fair"
	"weir/internal/records/names"
)

// Customers returns up to limit subjects whose value contains the text, whatever its letter case: those with a name or an
// override. Values that equal the text come first.
func (sv *Service) Customers(text string, limit int) []Subject {
	s := search{text: strings.ToLower(text), limit: limit}
	for known := range sv.engine.Names.All() {
		for param, value := range names.KeyOf(known).Subjects() {
			s.consider(Subject{Param: param, Value: value})
		}
	}
	for subject := range sv.engine.Overrides.All(sv.engine.Now().UnixNano()) {
		s.consider(subject)
	}
	return s.found
}

// search keeps the first subjects that contain a text.
type search struct {
	text  string // in lower case
	limit int

	pacer fair.Pacer
	found []Subject
}

func (s *search) consider(subject Subject) {
	s.pacer.Step()
	if !strings.Contains(strings.ToLower(subject.Value), s.text) {
		return
	}
	if n := len(s.found); n > 0 && n == s.limit && s.compare(subject, s.found[n-1]) > 0 {
		return
	}
	at, known := slices.BinarySearchFunc(s.found, subject, s.compare)
	if !known && at < s.limit {
		s.found = slices.Insert(s.found, at, subject)[:min(len(s.found)+1, s.limit)]
	}
}

func (s *search) compare(a, b Subject) int {
	rank := func(subject Subject) int { return min(len(subject.Value)-len(s.text), 1) }
	return cmp.Or(cmp.Compare(rank(a), rank(b)), strings.Compare(a.Value, b.Value), strings.Compare(a.Param, b.Param))
}
