package shard

import (
	"math/rand/v2"
	"testing"
	"time"

	"weir/leaky"
)

// FILE.estimates holds these numbers, so none of them may change.
func TestFamiliesAreThoseOfFiles(t *testing.T) {
	for kind, want := range map[leaky.Kind][3]uint8{ // the families of accounts and of invented keys, and the octave of two hours
		leaky.Bucket:        {0, 1, 43},
		leaky.Quota:         {2, 3, 43},
		leaky.Lockout:       {4, 5, 43},
		leaky.Cooldown:      {6, 7, 43},
		leaky.CooldownStart: {8, 9, 0},
		leaky.Meter:         {10, 11, 43},
		leaky.ShortMeter:    {12, 13, 43},
		leaky.Period:        {14, 15, 43},
		leaky.Fixed:         {18, 19, 43},
		leaky.Rolling:       {20, 21, 43},
	} {
		invented := visitor(kind, 1, 1)
		account := invented
		account.Fingerprint &^= 1
		equal(t, kind.String(), [3]uint8{groupOf(&account).Family, groupOf(&invented).Family, groupOf(&invented).Octave}, want)
	}
	equal(t, "dropped counts of unknown rules", [2]uint8{UnknownRule.Family, UnknownRule.Octave}, [2]uint8{0xff, 0})
}

// floodedRoom is a full node whose approximate counts have their usual share of the memory. Half of its capacity is what fills it.
type floodedRoom struct {
	*Table
	now int64
}

const floodedCapacity = 65_536

func newFloodedRoom() *floodedRoom {
	r := &floodedRoom{NewTable(NewRoom(floodedCapacity)), spanStart}
	fill(r.Table)
	return r
}

// refusedOf returns how many of so many new visitors have one of their tries under a limit of 5 refused.
func (r *floodedRoom) refusedOf(visitors, tries int, kind leaky.Kind, window time.Duration) (refused int) {
	rule, _ := leaky.NewRule(kind, 5, window)
	for range visitors {
		c := leaky.Check{Fingerprint: rand.Uint64() | 1, Rule: rule, Cost: 1}
		if passes(r.Table, c, tries, r.now) < tries {
			refused++
		}
	}
	return refused
}

// The flood is four times what fills the node, and the table has capacity for none of it. About one first try in a million is refused.
func TestQuietLimitsLeaveTheApproximateCountsToAFloodedOne(t *testing.T) {
	const steps = 20
	r, refused := newFloodedRoom(), 0
	for range 2 * steps {
		for _, kind := range []leaky.Kind{leaky.Bucket, leaky.Quota, leaky.Fixed, leaky.Rolling} {
			for _, window := range []time.Duration{time.Hour, 2 * time.Hour, 24 * time.Hour} {
				r.refusedOf(1, 1, kind, window)
			}
		}
		refused += r.refusedOf(4*floodedCapacity/2/steps, 1, leaky.Lockout, time.Duration(sketchWindow))
		r.now += sketchWindow / steps
		r.room.Sketch().Sweep(r.now)
	}
	if refused > 100 {
		t.Errorf("%d of 262,000 first tries are refused", refused)
	}
}

func TestInflatedShareRisesBeforeThirdTriesAreRefused(t *testing.T) {
	const alertAt, window = 0.01, time.Duration(sketchWindow)
	r := newFloodedRoom()
	for r.room.SketchErrors(r.now).Inflated < alertAt {
		r.refusedOf(5000, 1, leaky.Lockout, window)
	}
	if refused := r.refusedOf(2000, 3, leaky.Lockout, window); refused > 20 {
		t.Errorf("%d of 2,000 third tries are refused when the alert fires", refused)
	}
	equal(t, "the share of first tries that are refused by then", r.room.SketchErrors(r.now).Exhausted < 0.005, true)
}
