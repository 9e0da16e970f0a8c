package history

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/records"
)

// node is a log with a clock of its own.
type node struct {
	*Log
	t     *testing.T
	clock time.Time
}

func newNode(t *testing.T) *node {
	n := &node{t: t, clock: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	now := func() time.Time { return n.clock }
	n.Log = New(records.New(now, 7), now, func(_ context.Context, batch []records.Record) {
		if _, err := n.set.Write(batch, 1); err != nil {
			t.Fatal(err)
		}
	})
	return n
}

func (n *node) add(customer uint64, action string, names ...string) {
	var changes []Change
	for _, name := range names {
		changes = append(changes, Change{Customer: customer, Action: action, Name: name})
	}
	n.Add(n.t.Context(), changes)
}

func (n *node) pull(from *node) {
	if _, err := n.set.Pull(from.set.Answer, records.History); err != nil {
		n.t.Fatal(err)
	}
}

// lists checks the names of a customer's changes.
func (n *node) lists(customer uint64, want ...string) {
	n.t.Helper()
	var got []string
	for _, c := range n.Of(customer) {
		got = append(got, c.Name)
	}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		n.t.Errorf("customer %d has %q, want %q", customer, got, want)
	}
}

// holds checks the size of the table a minute later.
func (n *node) holds(changes int) {
	n.t.Helper()
	n.clock = n.clock.Add(time.Minute)
	n.set.Sweep()
	if size := n.set.Size(records.History); size.Records != changes || size.Markers != 0 {
		n.t.Errorf("the table has %+v, want %d records and no marker", size, changes)
	}
}

func TestChangesOfTwoNodesKeepTheirOrder(t *testing.T) {
	a, b := newNode(t), newNode(t)
	a.clock = a.clock.Add(time.Minute)
	a.add(1, Set, "first", "second")
	b.add(1, Set, "apart")
	b.pull(a)
	b.add(1, Import, "by a clock that is behind")
	a.pull(b)
	a.lists(1, "by a clock that is behind", "second", "first", "apart")
	a.lists(2)
}

func TestChangesEndAfterMaxAge(t *testing.T) {
	n := newNode(t)
	n.add(1, Set, "old")
	n.clock = n.clock.Add(MaxAge - time.Microsecond)
	n.add(1, Set, "new")
	n.lists(1, "new", "old")
	n.clock = n.clock.Add(time.Microsecond)
	n.lists(1, "new")
	n.holds(1)
}

func TestCustomerKeepsItsLatestChanges(t *testing.T) {
	n := newNode(t)
	n.add(1, Set, "by hand")
	n.add(2, Import, "of another customer")
	var want []string
	for i := range 2 * MaxPerCustomer {
		n.add(1, Import, fmt.Sprint(i))
		want = append([]string{fmt.Sprint(i)}, want...)
	}
	n.lists(1, append(want[:MaxPerCustomer], "by hand")...)
	n.holds(2*MaxPerCustomer + 2)
	n.add(3, Reset, want...)
	n.holds(3*MaxPerCustomer + 2)
}

func TestImportsDisplaceOnlyImports(t *testing.T) {
	n, away := newNode(t), newNode(t)
	n.imports.most = 10
	n.add(1, Set, "by hand")
	for customer := range uint64(10) {
		n.add(10-customer, Import, "row")
	}
	away.pull(n)
	n.holds(11)
	n.add(11, Import, "row")
	n.pull(away) // which has not got the write yet
	n.holds(11)
	n.lists(10)
	n.lists(9, "row")
	n.lists(1, "row", "by hand")

	n.pull(away)
	n.add(12, Import, "row")
	n.holds(11)
	n.lists(10)
	n.lists(9)
}

func TestRowsOfAnImportShareRecords(t *testing.T) {
	n := newNode(t)
	n.imports.most = 1500
	rows := func(name string) (changes []Change) {
		for customer := range uint64(1000) {
			changes = append(changes, Change{Customer: customer, Action: Import, Name: name})
		}
		return append(changes, Change{Customer: 999, Action: Import, Name: name + "+"})
	}
	n.Add(t.Context(), rows("a"))
	n.holds(3)
	n.lists(0, "a")
	n.Add(t.Context(), rows("b"))
	n.holds(4)
	n.lists(0, "b")
	n.lists(999, "b+", "b", "a+", "a")
}

func TestChangeFollowsAnImportByAClockThatIsAhead(t *testing.T) {
	a, b := newNode(t), newNode(t)
	a.clock = a.clock.Add(time.Minute)
	a.add(1, Import, "first")
	b.pull(a)
	b.add(1, Set, "second")
	b.add(1, Import, "third")
	b.lists(1, "third", "second", "first")
}

func TestLargestRowFitsIntoARecord(t *testing.T) {
	n := newNode(t)
	escaped := func(bytes int) string { return strings.Repeat("\x01", bytes) }
	c := Change{Action: Import, Name: escaped(maxText), Before: escaped(maxText), After: escaped(maxText), By: escaped(64), Reason: escaped(maxReason)}
	n.Add(t.Context(), []Change{c, c})
	n.holds(2)
}

func TestBlockOfSeveralCredentialsIsOneChange(t *testing.T) {
	n := newNode(t)
	n.add(1, Block, "session", "bot", "session")
	n.add(1, Unblock, "bot")
	n.clock = n.clock.Add(time.Minute)
	n.add(1, Unblock, "session")
	n.lists(1, "session", "bot", "session", "session, bot")
}

func TestLongTextsAreShortened(t *testing.T) {
	n := newNode(t)
	n.add(1, Set, strings.Repeat("é", 10_000))
	n.lists(1, strings.Repeat("é", 254)+"…")
}
