package shard

import (
	"fmt"
	"testing"
	"time"

	"weir/leaky"
)

var penalizedKinds = []leaky.Kind{leaky.Bucket, leaky.Meter, leaky.Period, leaky.Fixed, leaky.Rolling}

// blockedForADay returns the check of an invented key under a limit of 5 with a penalty.
func blockedForADay(kind leaky.Kind, key uint64) leaky.Check {
	c := visitor(kind, 5, key)
	c.Penalty = &leaky.Penalty{Fingerprint: c.Fingerprint, For: []time.Duration{24 * time.Hour}}
	return c
}

// inflate gives a key three units that it has not taken, as a flood does.
func inflate(t *Table, c leaky.Check) {
	t.room.sketch.Add(classOf(&c), inPeriod(c, spanStart).Fingerprint, 3, spanStart, sketchWindow)
}

func TestCountThatBeginsWithAnApproximateCountStartsNoPenalty(t *testing.T) {
	for _, kind := range penalizedKinds {
		table, c := NewTable(NewRoom(smallCapacity)), blockedForADay(kind, 1)
		inflate(table, c)
		equal(t, kind.String()+", passes", passes(table, c, 4, spanStart), 2)
		equal(t, kind.String()+", the refusal", request(table, c, spanStart).Flags, leaky.Flags{NoCapacity: true})
		table.room.sketch.Forget(0)
		passes(table, c, 2, spanStart)
		equal(t, kind.String()+", penalties, also after the sheet has ended", table.room.PenaltiesStarted(""), 0)

		passes(table, c, 6, spanStart+2*sketchWindow)
		equal(t, kind.String()+", penalties two windows later", table.room.PenaltiesStarted(""), 1)
	}
}

func TestFloodSparesNoKeyWithAnExactCountItsPenalty(t *testing.T) {
	for _, kind := range penalizedKinds {
		table, c := NewTable(NewRoom(smallCapacity)), blockedForADay(kind, 1)
		passes(table, c, 1, spanStart)
		saturate(table, c, spanStart)
		equal(t, kind.String()+", passes", passes(table, c, 9, spanStart), 4)
		equal(t, kind.String()+", penalties", table.room.PenaltiesStarted(""), 1)
	}
}

// Behind forward auth, a login takes 0 units, and its handler charges each wrong password. Only a penalty refuses such a take.
func TestChargedGuessesKeepTheirLimitWithoutAPenalty(t *testing.T) {
	for _, kind := range penalizedKinds {
		table, c := NewTable(NewRoom(smallCapacity)), blockedForADay(kind, 1)
		inflate(table, c)
		guesses := 0
		for range 20 {
			if correct(table, leaky.Take, withCost(c, 0), spanStart).Allowed {
				guesses++
				correct(table, leaky.Charge, c, spanStart)
			}
		}
		correct(table, leaky.Charge, c, spanStart) // a guess that was under way
		equal(t, kind.String()+", guesses and penalties", fmt.Sprint(guesses, table.room.PenaltiesStarted("")), "2 0")
	}
}
