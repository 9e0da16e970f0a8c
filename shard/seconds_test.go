package shard_test

import (
	"fmt"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
)

// inWindow returns a check of the key in the period of that length which contains now.
func inWindow(key uint64, length time.Duration, now int64) *leaky.Check {
	r, _ := leaky.NewRule(leaky.Period, 2, length)
	c := &leaky.Check{Fingerprint: key<<1 | 1, Rule: r, Cost: 1}
	end := time.Unix(0, now).Truncate(length).Add(length)
	if r.IsSubMinutePeriod() {
		c.InZone(end)
	}
	c.InPeriod(end, time.Unix(0, now))
	return c
}

func TestCountsOfASecondEndWithinSeconds(t *testing.T) {
	for length, want := range map[time.Duration]string{time.Second: "300 300 0", time.Minute: "3000 3000 3000"} {
		room, copies := shard.NewRoom(0), shard.NewRoom(0)
		table, replica := shard.NewTable(room), shard.NewTable(copies)
		now := time.Unix(0, t0).Truncate(time.Minute).UnixNano()
		for second := range uint64(30) {
			now += int64(time.Second)
			for key := range uint64(100) {
				action := []leaky.Action{leaky.Take, leaky.Charge}[key%2]
				table.Apply(action, inWindow(second<<8|key, length, now), now, func(fingerprint uint64) {
					replica.Set(fingerprint, table.Get(fingerprint), now)
				})
			}
		}
		held, copied := room.Counters(), copies.Counters()
		table.Sweep(now + int64(3*time.Second))
		if got := fmt.Sprint(held, copied, room.Held()); got != want {
			t.Errorf("periods of %s: the table, its replica and the idle table have %s counts, want %s", length, got, want)
		}
	}
}

func TestCountOfASecondWaitsForClocksThatAreBehind(t *testing.T) {
	table := shard.NewTable(shard.NewRoom(0))
	start := time.Unix(0, t0).Truncate(time.Minute).UnixNano()
	late := start + int64(2999*time.Millisecond)
	table.Take(inWindow(1, time.Second, start), start)
	table.Take(inWindow(2, time.Second, late), late)
	table.Sweep(late)
	if res := table.Take(inWindow(1, time.Second, start+int64(999*time.Millisecond)), late); res.Remaining != 0 {
		t.Errorf("%d units remain, want 0", res.Remaining)
	}
}

func TestProlongedCountOfASecondStays(t *testing.T) {
	table := shard.NewTable(shard.NewRoom(0))
	c := inWindow(1, time.Second, t0)
	table.Take(c, t0)
	table.Set(c.Fingerprint, leaky.Word(leaky.NewTally(1, t0+int64(time.Hour))), t0)
	table.Sweep(t0 + int64(time.Minute))
	if units := leaky.TallyUnits(table.Get(c.Fingerprint)); units != 1 {
		t.Errorf("it has %d units, want 1", units)
	}
}
