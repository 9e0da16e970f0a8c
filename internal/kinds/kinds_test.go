package kinds_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/kinds"
	"weir/leaky"
)

func TestRowsFollowTheEnumeration(t *testing.T) {
	enumeration := map[leaky.Kind]string{
		leaky.Bucket: "bucket", leaky.Quota: "quota", leaky.Lockout: "lockout", leaky.Cooldown: "cooldown",
		leaky.CooldownStart: "cooldown_start", leaky.Meter: "meter", leaky.ShortMeter: "short_meter",
		leaky.Period: "period", leaky.Slots: "slots", leaky.Fixed: "fixed", leaky.Rolling: "rolling",
	}
	for i, kind := range kinds.All() {
		if want := enumeration[leaky.Kind(i)]; kind.Name != want || int(kind.Number) != i {
			t.Errorf("row %d is %q with the number %d, want %q", i, kind.Name, kind.Number, want)
		}
	}
	if kind := kinds.Of(leaky.Kind(len(enumeration))); *kind != (kinds.Traits{}) {
		t.Errorf("an unknown kind has the traits %+v", kind)
	}
}

func TestTraitsAgreeWithEachOther(t *testing.T) {
	for _, k := range kinds.All() {
		for rule, broken := range map[string]bool{
			"it counts in one way":                   k.Drains && k.Absolute() || k.Counts && k.Tickets,
			"a count has a calendar or cells":        k.Counts != (k.Calendar != (k.Cells > 0)),
			"only what drains can owe, or wait":      !k.Drains && (k.Owes() || k.Accepts(kinds.Wait|kinds.Burst|kinds.Pause)),
			"only a share can move to a new window":  k.Carries == k.Absolute(),
			"a window moves the units or keeps them": k.Carries && k.RunsOn,
			"only a period has a zone, or a report":  k.Calendar != k.Accepts(kinds.Zone|kinds.Report|kinds.Notify),
		} {
			if broken {
				t.Errorf("%s breaks the rule: %s", k.Name, rule)
			}
		}
	}
}

func TestChoose(t *testing.T) {
	for given, want := range map[kinds.Fields]string{
		0: "bucket []",
		kinds.Window | kinds.Burst | kinds.Counts: "bucket []",
		kinds.Zone:                                "bucket [zone]",
		kinds.Window | kinds.Period | kinds.Zone:  "period [window]",
		kinds.Hold | kinds.Rolling | kinds.Counts: "slots [rolling counts]",
		kinds.Fixed | kinds.EndsIn:                "fixed []",
		kinds.Rolling | kinds.EndsIn | kinds.Wait: "rolling [wait ends_in]",
	} {
		kind, stray := kinds.Choose(given)
		var names []string
		for field := range stray.Each() {
			names = append(names, field.String())
		}
		if got := fmt.Sprintf("%s [%s]", kind.Name, strings.Join(names, " ")); got != want {
			t.Errorf("%b: got %s, want %s", given, got, want)
		}
	}
}
