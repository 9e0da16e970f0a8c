package calendar

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/tests/kit/effort"
)

var monthly = Key{"m", month}

func book(own, changes string) Book {
	if changes == "" {
		return Book{}
	}
	return Book{monthly: {parseText(own), history(changes)}}
}

func TestAdoptTellsEditsFromOldFiles(t *testing.T) {
	const (
		a, b, c = "month", "month UTC 15", "month UTC 20"
		first   = "01-01 " + a
		edited  = first + ", 01-10 " + b
	)
	for name, test := range map[string]struct {
		before, other Book
		own           string
		complete      bool
		want          string
	}{
		"first start":                  {book("", ""), nil, a, false, "01-12 " + a},
		"reload":                       {book(a, first), book(a, first), b, false, first + ", 01-12 " + b},
		"second to reload":             {book(a, first), book(b, edited), b, true, edited},
		"new file without snapshot":    {book("", ""), book(a, first), b, false, first + ", 01-12 " + b},
		"joins later":                  {book("", ""), book(b, edited), b, true, edited},
		"old file":                     {book("", ""), book(b, edited), a, true, edited},
		"old file and snapshot":        {book(a, first), book(b, edited), a, true, edited},
		"reload back":                  {book(b, edited), book(b, edited), a, false, edited + ", 01-12 " + a},
		"late for two edits":           {book(a, first), book(c, edited+", 01-11 "+c), b, true, edited + ", 01-11 " + c},
		"all have gone back":           {book(a, edited), book(a, edited), a, true, edited + ", 01-12 " + a},
		"the editor may be cut off":    {book(a, edited), book(a, edited), a, false, edited},
		"an answer is older than edit": {book(a, edited), book(a, first), a, true, edited},
		"both have edited":             {book(b, first+", 01-11 "+b), book(b, edited), b, true, edited},
		"started apart":                {book(b, "01-10 "+b), book(a, first), b, true, edited},
		"a clock is far ahead":         {book(a, first), book(b, first+", 06-01 "+b), b, false, first + ", 01-12 " + b},
	} {
		got := test.before.Adopt(map[Key]Period{monthly: parseText(test.own)}, []Book{test.other}, test.complete, instant("01-12"))
		if want := book(test.own, test.want); got.Encode() != want.Encode() {
			t.Errorf("%s:\n got %s\nwant %s", name, got.Encode(), want.Encode())
		}
	}
}

func TestHistoryOutlivesItsBucketForThreePeriods(t *testing.T) {
	b := book("month UTC 15", "01-01 month, 01-10 month UTC 15")
	for now, want := range map[string]int{"04-13": 2, "04-14": 0} {
		if got := len(b.Adopt(nil, nil, true, instant(now))[monthly].History); got != want {
			t.Errorf("at %s: %d changes, want %d", now, got, want)
		}
	}
}

func TestBooksConverge(t *testing.T) {
	effort.Long(t)
	for seed := range uint64(20) {
		r, now := rand.New(rand.NewPCG(seed, 0)), instant("01-01")
		books := make([]Book, 4)
		exchange := func(i, j int) {
			books[j] = books[j].Merge(must(DecodeBook(books[i].Encode())), now)
			books[i] = books[i].Merge(books[j], now)
		}
		for range 24 {
			now = now.Add(time.Duration(r.IntN(3)) * 12 * time.Hour)
			i := r.IntN(len(books))
			books[i] = books[i].Adopt(map[Key]Period{monthly: randomMonth(r)}, nil, true, now)
			exchange(r.IntN(len(books)), r.IntN(len(books)))
		}
		for i := range 2 * len(books) * len(books) {
			exchange(i/len(books)%len(books), i%len(books))
		}
		for _, b := range books {
			if !slices.Equal(b[monthly].History, books[0][monthly].History) {
				t.Fatalf("seed %d:\n%s\n%s", seed, b.Encode(), books[0].Encode())
			}
		}
	}
}

// Snapshots and other releases hold this text.
const encoded = `[{"bucket":"d","history":[{"since":5,"period":"1d UTC"}]},{"bucket":"m","own":"month Europe/Berlin 15",` +
	`"history":[{"since":1,"period":"month UTC 1"},{"since":2,"period":"month Europe/Berlin 15"}]}]`

func TestDecodeBookLeavesOutInvalidEntries(t *testing.T) {
	if got := must(DecodeBook(encoded)).Encode(); got != encoded {
		t.Errorf("got %s", got)
	}
	for _, record := range []string{
		`"history":[]`,
		`"history":[{"since":1,"period":"day Mars/Olympus"}]`,
		`"history":[{"since":1,"period":"day"},{"since":2,"period":"week"}]`,
		`"history":[{"since":-1,"period":"day"}]`,
		`"history":[{"since":9223372036854775807,"period":"day"}]`,
		`"own":"week","history":[{"since":1,"period":"day"}]`,
	} {
		if got := must(DecodeBook(`[{"bucket":"x",` + record + `},` + encoded[1:])).Encode(); got != encoded {
			t.Errorf("%s: got %s", record, got)
		}
	}
}

func FuzzDecodeBook(f *testing.F) {
	f.Add(encoded)
	f.Fuzz(func(t *testing.T, text string) {
		b, _ := DecodeBook(text)
		equal := func(x, y Entry) bool { return x.Own == y.Own && slices.Equal(x.History, y.History) }
		if again := must(DecodeBook(b.Encode())); !maps.EqualFunc(b, again, equal) {
			t.Fatalf("%s became %s", b.Encode(), again.Encode())
		}
		for _, r := range b {
			now := time.Unix(0, r.History.Last().Since)
			if _, end := r.History.Timeline().Period(now, 31); !end.After(now) {
				t.Fatalf("at %s the period ends at %s", now, end)
			}
		}
	})
}
