package limiter

import (
	"testing"
	"time"

	"weir/leaky"
	"weir/limiter/engine"
	"weir/policy"
	"weir/tests/kit/pin"
)

func TestNoticeStatesAndGatesNeverChange(t *testing.T) {
	pin.Equal(t, "the steps of a mark", [...]noticeState{warnStep, setStep, generationStep}, [...]noticeState{1, 16, 256})
	gate := gateOf(policy.NewKeys([16]byte{1}, 1021), &policy.Limit{Key: "k", Group: "g"})
	pin.Equal(t, "the fingerprint of a pause's gate", gate.Fingerprint, 0xd1ce5a80972f9f55)
}

// Receivers drop repeated notices by their ID, whichever release has sent them.
func TestIDsOfEventsNeverChange(t *testing.T) {
	l := &Limiter{engine: &engine.Engine{Keys: policy.NewKeys([16]byte{1}, 1021)}}
	rule, err := leaky.NewRule(leaky.Period, 1000, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	idAt := func(m noticeState) string {
		return l.eventID(&leaky.Check{Fingerprint: 6, Rule: rule}, &watch{percent: 80, sent: noticeCounter{value: m}})
	}
	pin.Equal(t, "the ID of the first notice", idAt(setStep), "evt_0bab575f75d28d98")
	pin.Equal(t, "the ID of a notice about a large refusal", idAt(warnStep), "evt_ef25feffa5f70651")
	pin.Equal(t, "the ID of a notice after the mark was armed again", idAt(generationStep+setStep), "evt_fca074f6538cfaa6")
}
