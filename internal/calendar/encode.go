package calendar

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// encodedEntry is an [Entry] in snapshots and in messages to other nodes. Readers ignore unknown fields.
type encodedEntry struct {
	Bucket  string          `json:"bucket"`
	Own     string          `json:"own,omitempty"`
	History []encodedChange `json:"history"`
	key     Key             // key only serves to sort the entries. It is not encoded.
}

type encodedChange struct {
	Since  int64  `json:"since"`
	Period string `json:"period"`
}

// maxSince keeps sums of instants from overflowing. It is in the year 2116.
const maxSince = 1 << 62

// Encode returns the book as JSON. Equal books have equal texts.
func (b Book) Encode() string {
	entries := make([]encodedEntry, 0, len(b))
	for key, entry := range b {
		e := encodedEntry{Bucket: key.Bucket, Own: entry.Own.text(), key: key}
		for _, c := range entry.History {
			e.History = append(e.History, encodedChange{c.Since, c.Period.text()})
		}
		entries = append(entries, e)
	}
	slices.SortFunc(entries, func(a, b encodedEntry) int {
		return cmp.Or(cmp.Compare(a.Bucket, b.Bucket), cmp.Compare(a.key.Length, b.key.Length))
	})
	text, _ := json.Marshal(entries) // Marshal cannot fail for these types.
	return string(text)
}

// DecodeBook reads the result of [Book.Encode]. It leaves out invalid entries, such as those with a zone that this machine does
// not know.
func DecodeBook(text string) (Book, error) {
	var entries []encodedEntry
	if err := json.Unmarshal([]byte(text), &entries); err != nil {
		return nil, err
	}
	b := make(Book)
	for _, e := range entries {
		if entry, ok := e.decode(); ok {
			b[Key{e.Bucket, entry.History[0].Period.length}] = entry
		}
	}
	return b, nil
}

func (e encodedEntry) decode() (entry Entry, ok bool) {
	if len(e.History) == 0 || len(e.History) > maxHistory {
		return entry, false
	}
	length := parseText(e.History[0].Period).length
	for _, c := range e.History {
		p := parseText(c.Period)
		if p.IsZero() || p.length != length || c.Since < 0 || c.Since > maxSince {
			return entry, false
		}
		entry.History = append(entry.History, Change{c.Since, p})
	}
	entry.Own, entry.History = parseText(e.Own), entry.History.merge(nil)
	return entry, e.Own == "" || entry.Own.length == length
}

// text returns the arguments of [Parse] with spaces between them, or "" for the zero period.
func (p Period) text() string {
	if p.IsZero() {
		return ""
	}
	return strings.TrimSpace(p.String() + " " + p.Zone() + " " + p.Starts())
}

// parseText reads the result of [Period.text]. It returns the zero period if the text is invalid.
func parseText(text string) Period {
	period, rest, _ := strings.Cut(text, " ")
	zone, starts, _ := strings.Cut(rest, " ")
	p, _ := Parse(period, zone, starts)
	return p
}
