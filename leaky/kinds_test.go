package leaky_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/leaky"
	"weir/tests/kit/leakytest"
)

func TestRowsFollowTheEnumeration(t *testing.T) {
	enumeration := map[leaky.Kind]string{
		leaky.Bucket: "bucket", leaky.Quota: "quota", leaky.Lockout: "lockout", leaky.Cooldown: "cooldown",
		leaky.CooldownStart: "cooldown_start", leaky.Meter: "meter", leaky.ShortMeter: "short_meter",
		leaky.Period: "period", leaky.Slots: "slots", leaky.Fixed: "fixed", leaky.Rolling: "rolling",
	}
	all := leakytest.AllKinds()
	if len(all) != len(enumeration) {
		t.Errorf("the table has %d rows, want %d", len(all), len(enumeration))
	}
	for i, kind := range all {
		if want := enumeration[leaky.Kind(i)]; kind.Name != want || int(kind.Kind) != i {
			t.Errorf("row %d is %q with the number %d, want %q", i, kind.Name, kind.Kind, want)
		}
	}
	if kind := leaky.Kind(len(enumeration)).Traits(); *kind != (leaky.Traits{}) {
		t.Errorf("an unknown kind has the traits %+v", kind)
	}
}

func TestTraitsAgreeWithEachOther(t *testing.T) {
	for _, k := range leakytest.AllKinds() {
		for rule, broken := range map[string]bool{
			"it counts in one way":                   k.Drains && k.Absolute() || k.Counts && k.Tickets,
			"a count has a calendar or cells":        k.Counts != (k.Calendar != (k.Cells > 0)),
			"only what drains can owe, or wait":      !k.Drains && (k.Owes() || k.Accepts(leaky.FieldWait|leaky.FieldBurst|leaky.FieldPause)),
			"only a share can move to a new window":  k.Carries == k.Absolute(),
			"a window moves the units or keeps them": k.Carries && k.RunsOn,
			"only a period has a zone, or a report":  k.Calendar != k.Accepts(leaky.FieldZone|leaky.FieldReport|leaky.FieldNotify),
		} {
			if broken {
				t.Errorf("%s breaks the rule: %s", k.Name, rule)
			}
		}
	}
}

func TestChoose(t *testing.T) {
	for given, want := range map[leaky.Fields]string{
		0: "bucket []",
		leaky.FieldWindow | leaky.FieldBurst | leaky.FieldCounts: "bucket []",
		leaky.FieldZone: "bucket [zone]",
		leaky.FieldWindow | leaky.FieldPeriod | leaky.FieldZone:  "period [window]",
		leaky.FieldHold | leaky.FieldRolling | leaky.FieldCounts: "slots [rolling counts]",
		leaky.FieldFixed | leaky.FieldEndsIn:                     "fixed []",
		leaky.FieldRolling | leaky.FieldEndsIn | leaky.FieldWait: "rolling [wait ends_in]",
	} {
		kind, stray := leaky.ChooseKind(given)
		var names []string
		for field := range stray.Each() {
			names = append(names, field.String())
		}
		if got := fmt.Sprintf("%s [%s]", kind.Name, strings.Join(names, " ")); got != want {
			t.Errorf("%b: got %s, want %s", given, got, want)
		}
	}
}
