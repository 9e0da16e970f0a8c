package sketch

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"
)

const hour = int64(time.Hour)

// hourly returns the class of a limit per hour.
func hourly(limit int64) Class { return NewClass(GroupOf(1, time.Hour), limit, limit) }

func unitsOf(s *Sketch, class Class, key uint64) int64 {
	units, _ := s.Count(class, key, start, 0)
	return units
}

// restarted returns a sketch of that size which has loaded what another has saved.
func restarted(t rapid.TB, s *Sketch, size int64) *Sketch {
	var saved bytes.Buffer
	next := sized(size)
	if err := errors.Join(s.Encode(&saved), next.Decode(&saved, int64(saved.Len()), 0)); err != nil {
		t.Fatal(err)
	}
	return next
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// The sketches are so small that keys share cells, credits get lost, and counts clip. A count that has clipped is the highest
// that its parts can hold.
func TestNoRefundOrRestartMakesACountTooLow(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sizes := rapid.SampledFrom([]int64{0, 1 << 12, 9 << 15})
		s, class := sized(sizes.Draw(rt, "bytes")), hourly(rapid.SampledFrom([]int64{1, 3, 5, 7, 100}).Draw(rt, "limit"))
		keys := rapid.SampledFrom([]uint64{3, 400}).Draw(rt, "keys")
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
		most := maxParts * (int64(1)<<class.bits - 1)
		exact := make(map[uint64]int64)
		for step := range 3000 {
			key, units := random.Uint64N(keys), 1+random.Int64N(int64(class.limit))
			switch n := random.IntN(500); {
			case n == 0:
				s = restarted(rt, s, sizes.Draw(rt, "bytes after a restart"))
			case n < 50:
				s.Reset(class.Group, key, start)
				exact[key] = 0
			case n < 275:
				s.Refund(class, key, units, start)
				exact[key] = max(exact[key]-units, 0)
			default:
				s.Add(class, key, units, start, hour)
				exact[key] += units
			}
			other := random.Uint64N(keys)
			for _, key := range []uint64{key, other} {
				if got := unitsOf(s, class, key); got < min(exact[key], most) {
					rt.Fatalf("step %d: %d of %d units count", step, got, exact[key])
				}
			}
		}
	})
}

func TestRefundedUnitsRaiseNoCellAgain(t *testing.T) {
	s, class := sized(1<<20), hourly(1000)
	for range 30 {
		s.Add(class, 1, 500, start, hour)
		s.Refund(class, 1, 490, start)
	}
	equal(t, "units", unitsOf(s, class, 1), 300)
	equal(t, "cells", s.all()[0].count(1), 790)
}

func TestCreditsHaveABoundAndTheOldestIsLost(t *testing.T) {
	const size = 1 << 20
	s, class := sized(size), hourly(5)
	for key := range uint64(200_000) {
		s.Add(class, key, 1, start, hour)
		s.Refund(class, key, 1, start)
	}
	equal(t, "the first key has its unit again", unitsOf(s, class, 0) >= 1, true)
	const forgotten = 200_000 - 970*creditsInRow
	equal(t, "forgotten refunds", s.Errors(start).ForgottenRefunds, forgotten)
	equal(t, "after a restart", restarted(t, s, size).Errors(start).ForgottenRefunds, forgotten)
	equal(t, "once their units have returned", s.Errors(start+hour).ForgottenRefunds, 0)
	equal(t, "the bytes of the credits", s.Bytes()-8*wordsOf(s.all()), 116_400)
	s.Reset(class.Group, 0, start)
	equal(t, "after a reset", unitsOf(s, class, 0), 0)
	s.Sweep(start + hour)
	equal(t, "bytes after the last sheet", s.Bytes(), 0)
}

// refundKeys takes a unit for each of so many keys, and refunds it.
func refundKeys(s *Sketch, class Class, keys int, now, life int64) {
	for range keys {
		key := rand.Uint64()
		s.Add(class, key, 1, now, life)
		s.Refund(class, key, 1, now)
	}
}

// The table has 6,790 places. With one row for each credit, it would lose dozens of these.
func TestTableWithCapacityDisplacesNoCredit(t *testing.T) {
	s := sized(1 << 20)
	refundKeys(s, hourly(5), 3400, start, hour)
	equal(t, "forgotten refunds", s.Errors(start).ForgottenRefunds, 0)
}

func TestCreditsOfDroppedGridsAreDisplacedFirst(t *testing.T) {
	const minute = int64(time.Minute)
	s, class, brief := sized(1<<20), hourly(5), NewClass(GroupOf(2, time.Minute), 5, 5)
	s.Add(class, 1, 4, start, hour)
	s.Refund(class, 1, 4, start)
	for now := start; now < start+hour/2; now += 2 * minute {
		s.Sweep(now)
		refundKeys(s, brief, 3000, now, minute)
	}
	equal(t, "the units of the oldest credit's key", unitsOf(s, class, 1), 0)
	equal(t, "forgotten refunds", s.Errors(start).ForgottenRefunds, 0)
}

func TestSmallerTableCountsTheCreditsThatItCannotLoad(t *testing.T) {
	s := sized(1 << 20)
	refundKeys(s, hourly(5), 1000, start, hour)
	equal(t, "forgotten refunds", restarted(t, s, 0).Errors(start).ForgottenRefunds, 1000-minRows*creditsInRow)
}

// A lockout counts every failure, also those of a key that it refuses.
func TestClassWithoutRefundsTakesNoCellsBeyondItsLimit(t *testing.T) {
	s, class := sized(1<<20), hourly(7).WithoutRefunds()
	s.Add(class, 1, 50, start, hour)
	equal(t, "units", unitsOf(s, class, 1), 7)
}

func TestFloodWithoutRefundsDisplacesNoCredit(t *testing.T) {
	s, class := sized(0), hourly(5)
	s.Add(class, 1, 4, start, hour)
	s.Refund(class, 1, 4, start)
	for key := range uint64(100_000) {
		s.Add(hourly(100), key, 1, start, hour)
	}
	equal(t, "units", unitsOf(s, class, 1), 0)
}

func TestCreditEndsWithItsGrid(t *testing.T) {
	for name, drop := range map[string]func(*Sketch){
		"sweep":  func(s *Sketch) { s.Sweep(start + hour) },
		"forget": func(s *Sketch) { s.Forget(time.Hour) },
	} {
		s, class := sized(1<<20), hourly(5)
		s.Add(NewClass(GroupOf(2, time.Minute), 5, 5), 2, 1, start+hour, int64(time.Minute)) // its grid keeps the credits in memory
		s.Add(class, 1, 4, start, hour)
		s.Refund(class, 1, 4, start)
		drop(s)
		s.Add(class, 1, 3, start, hour)
		equal(t, name, unitsOf(s, class, 1), 3)
		equal(t, name+", after a restart", unitsOf(restarted(t, s, 1<<20), class, 1), 3)
	}
}

func TestOnlyAClippedCountKeepsItsUnitsAfterARefund(t *testing.T) {
	for spent, want := range map[int64]int64{7: 2, 20: 15, 55: 50, 56: 56, 1000: 56} {
		s, class := sized(1<<26), hourly(7)
		s.Add(class, 1, spent, start, hour)
		for name, s := range map[string]*Sketch{"at once": s, "after a restart": restarted(t, s, 1<<26)} {
			s.Refund(class, 1, 5, start)
			equal(t, name, unitsOf(s, class, 1), want)
			s.Reset(class.Group, 1, start)
			s.Add(class, 1, 1, start, hour)
			s.Refund(class, 1, 1, start)
			equal(t, name+", after a reset", unitsOf(s, class, 1), 0)
		}
	}
}

func TestRefundIsAChangeToSave(t *testing.T) {
	s, class := sized(0), hourly(5)
	s.Add(class, 1, 1, start, hour)
	s.TakeChanged()
	s.Refund(class, 1, 1, start)
	equal(t, "a refund", s.TakeChanged(), true)
	s.Add(class, 1, 1, start, hour)
	equal(t, "a take that only spends a credit", s.TakeChanged(), true)
}

// meddler calls a function before each write.
type meddler struct {
	io.Writer
	meddle func()
}

func (m meddler) Write(p []byte) (int, error) {
	m.meddle()
	return m.Writer.Write(p)
}

// The key keeps three units throughout, and takes and refunds ever more between any two writes. Under the low limit, its count
// begins to spill meanwhile.
func TestSaveDuringRefundsKeepsEarlierUnits(t *testing.T) {
	for _, limit := range []int64{7, 1000} {
		saveDuringRefunds(t, hourly(limit))
	}
}

func saveDuringRefunds(t *testing.T, class Class) {
	s := sized(0)
	s.Add(class, 1, 3, start, hour)
	s.Refund(class, 1, 1, start) // so that the credits have their rows
	s.Add(class, 1, 1, start, hour)
	var saved bytes.Buffer
	var units int64
	equal(t, "encoding", s.Encode(meddler{&saved, func() {
		units += 2
		s.Add(class, 1, units, start, hour)
		s.Refund(class, 1, units, start)
	}}), nil)
	next := sized(0)
	equal(t, "decoding", next.Decode(&saved, int64(saved.Len()), 0), nil)
	if got := unitsOf(next, class, 1); got < 3 {
		t.Errorf("limit %d: %d units", class.limit, got)
	}
}

func TestConcurrentRefundsAndSavesLoseNoUnit(t *testing.T) {
	const keys, size = 2000, 9 << 15
	s, class := sized(size), hourly(100)
	for key := range uint64(keys) {
		s.Add(class, key, 2, start, hour)
	}
	var refunding sync.WaitGroup
	for first := range uint64(4) {
		refunding.Go(func() {
			for units := range int64(10) {
				for key := first; key < keys; key += 4 {
					s.Add(class, key, units, start, hour)
					s.Refund(class, key, units, start)
				}
			}
		})
	}
	expectUnits := func(s *Sketch) {
		for key := range uint64(keys) {
			if got := unitsOf(s, class, key); got < 2 {
				t.Errorf("key %d has %d units", key, got)
			}
		}
	}
	for range 10 {
		expectUnits(restarted(t, s, size))
	}
	refunding.Wait()
	expectUnits(s)
}
