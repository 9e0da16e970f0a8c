package features

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestReleasedBitsAndFlagsStay(t *testing.T) {
	if got, want := []Set{Periods, Histories, Zones, Records, Spans}, []Set{1, 2, 4, 8, 16}; !slices.Equal(got, want) {
		t.Errorf("the bits are %v, want %v", got, want)
	}
	for set, flags := range map[Set]uint8{Periods: 1, Spans: 2, Periods | Spans: 3} {
		if set.Flags() != flags || FromFlags(flags) != set {
			t.Errorf("set %d has the flags %d, and flags %d name %d", set, set.Flags(), flags, FromFlags(flags))
		}
	}
}

func TestRowsAreComplete(t *testing.T) {
	var flags uint8
	for i, f := range table {
		if f.Bit != 1<<i || f.Name == "" {
			t.Errorf("row %d needs the bit %d and a name", i, 1<<i)
		}
		if firstRelease(f.Since) < 1 {
			t.Errorf("%s: %q is no release after the oldest", f.Name, f.Since)
		}
		if f.Flag == 0 {
			continue
		}
		if f.Flag&(f.Flag-1) != 0 || f.Flag&flags != 0 {
			t.Errorf("%s: the flag %d is not a bit of its own", f.Name, f.Flag)
		}
		if f.Checks == "" || f.Rollback == "" {
			t.Errorf("%s: a feature with a flag needs the texts Checks and Rollback", f.Name)
		}
		flags |= f.Flag
	}
}

func TestListHasEveryReleaseInOrder(t *testing.T) {
	for i, commit := range Commits {
		if line := fmt.Sprintf("\n0.%d %.7s\n", i+1, commit); !strings.Contains(list, line) {
			t.Errorf("releases.txt lacks the line %q", line)
		}
	}
	if rows := strings.Count(list, "\n") - 1; rows != len(Commits) {
		t.Errorf("%d of %d lines are releases", len(Commits), rows)
	}
}

func TestGoBackNamesTheNewestObstacle(t *testing.T) {
	const periods = "Can go back to release 0.3, but 0.2 would refill all limits, because periods or slots are in use"
	for _, c := range []struct {
		uses          []Use
		zoned         bool
		release, text string
	}{
		{[]Use{{Feature: Histories}}, false, "1cf5206", "Can go back to release 0.2, with the flags and policy fields that it knows"},
		{[]Use{{Periods, " until noon"}}, false, "5671c91", periods + " until noon"},
		{[]Use{{Feature: Periods}}, true, "5671c91", periods + ". Remove --availability-zone first"},
		{
			[]Use{{Feature: Periods}, {Feature: Spans}, {Feature: Records}}, true,
			"04d4559", "Can go back to release 0.4, but 0.3 would refuse fixed, rolling and wait, which are in use",
		},
		{[]Use{{Feature: Spans}, {Feature: Blocks}}, false, "d90716a", "Can go back to release 0.5, but 0.4 would refuse block_for, which is in use"},
	} {
		if release, text := GoBack(c.uses, c.zoned, PolicyField{}); release != c.release || text != c.text {
			t.Errorf("%v: %q, %q; want %q, %q", c.uses, release, text, c.release, c.text)
		}
	}
}

func TestReleasesBeforeTheFifthRefuseTokenNames(t *testing.T) {
	for release, want := range map[string]bool{"1cf5206": true, "04d4559": true, "d90716a": false, "f37392b": false, "9154788": false, "": false} {
		if got := RefusesTokenNames(release); got != want {
			t.Errorf("%q: %v, want %v", release, got, want)
		}
	}
}

func TestUnreleasedFeatureLeavesNoWayBack(t *testing.T) {
	row := Spans.Newest()
	defer func(since string) { row.Since = since }(row.Since)
	row.Since = ""
	release, text := GoBack([]Use{{Feature: Records}, {Feature: Spans}}, false, PolicyField{})
	want := "Cannot go back to any release: " + numbers[len(numbers)-1] + " would refuse fixed, rolling and wait, which are in use"
	if release != "" || text != want {
		t.Errorf("%q, %q; want %q", release, text, want)
	}
}

func TestUnreleasedFieldLeavesNoWayBack(t *testing.T) {
	newest := PolicyField{Name: "refund_on", Since: "0.8"}.OrNewer(PolicyField{Name: "novelty", Since: "0.999"})
	release, text := GoBack([]Use{{Feature: Blocks}}, false, newest)
	want := "Cannot go back to any release: " + numbers[len(numbers)-1] + " does not know the field `novelty` in the policy"
	if release != "" || text != want {
		t.Errorf("%q, %q; want %q", release, text, want)
	}
}
