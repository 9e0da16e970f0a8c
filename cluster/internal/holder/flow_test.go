package holder

import (
	"fmt"
	"testing"
	"time"
)

const late = 40 * time.Millisecond

// crowded returns peers whose window to B is full with two batches.
func crowded() (p *Peers, first, second share) {
	p = NewPeers(id("A"), 1, SilenceLimit, firstTime)
	first = p.flows.send(firstTime, id("B"), minWindow/2, bulk)
	return p, first, p.flows.send(firstTime, id("B"), minWindow/2, bulk)
}

func TestFullWindowAdmitsOnlyUrgentBatches(t *testing.T) {
	p, _, _ := crowded()
	for pri, want := range map[priority]int{current: 0, bulk: 0, urgent: 18_432} {
		expect(t, fmt.Sprint("priority ", pri), p.flows.admit(firstTime, id("B"), request{priority: pri, isTurn: true}), want)
	}
	expect(t, "to another peer", p.flows.admit(firstTime, id("C"), request{priority: bulk}), 2048)
}

func TestAnswerFreesEarlierBatchesButNoLaterOnes(t *testing.T) {
	p, first, second := crowded()
	third := p.flows.send(firstTime, id("B"), 1, urgent)
	p.flows.answer(firstTime+ms, second, time.Millisecond, late)
	expect(t, "the first is under way", p.flows.isUnderWay(firstTime+ms, first), false)
	expect(t, "the third is under way", p.flows.isUnderWay(firstTime+ms, third), true)
}

func TestUnansweredWindowIsFreedEverLater(t *testing.T) {
	p, _, _ := crowded()
	var freed []int64
	for at := range int64(2400) {
		if now := firstTime + at*ms; !p.flows.isFull(now, id("B")) {
			freed = append(freed, at)
			p.flows.send(now, id("B"), minWindow, bulk)
		}
	}
	expect(t, "milliseconds", fmt.Sprint(freed), "[100 300 700 1500 2300]")
}

func TestChangesComeFirstButCopiesKeepAShare(t *testing.T) {
	p, _, last := crowded()
	priorityOf := func(partition uint32) priority { return priority(partition / 10) }
	for _, partition := range []uint32{10, 11, 12, 1, 2, 3, 4, 5, 6} {
		p.flows.admit(firstTime, id("B"), request{partition: partition, priority: priorityOf(partition), continues: partition == 12})
	}
	p.flows.answer(firstTime+ms, last, time.Millisecond, late)
	expect(t, "a newcomer", p.flows.admit(firstTime+ms, id("B"), request{partition: 7}), 0)
	var order []uint32
	for partition, ok := p.NextTurn(firstTime + ms); ok; partition, ok = p.NextTurn(firstTime + ms) {
		order = append(order, partition)
		p.flows.send(firstTime+ms, id("B"), 100, priorityOf(partition))
	}
	expect(t, "turns", fmt.Sprint(order), "[1 12 2 3 4 10 5 6 7 11]")
}

func TestDrainedWindowDoesNotTakeTheQueueOfAnotherForDistance(t *testing.T) {
	for otherTrip, want := range map[time.Duration]time.Duration{2: 30, 30: 2} {
		p := NewPeers(id("A"), 1, SilenceLimit, firstTime)
		roundTrip := func(to string, at int64, trip time.Duration) {
			trip *= time.Millisecond
			p.flows.answer(at, p.flows.send(at-int64(trip), id(to), drained, current), trip, late)
		}
		roundTrip("B", firstTime, 2)
		for round := range int64(3) {
			at := firstTime + 2000*ms + round*31*ms
			roundTrip("C", at-ms, 2)
			roundTrip("C", at-ms, otherTrip)
			roundTrip("B", at, 30)
		}
		expect(t, "the base", p.flows.of(id("B")).window.base, want*time.Millisecond)
	}
}

func TestLargeCopySurvivesLostAnswers(t *testing.T) {
	for every := 2; every < 6; every++ {
		h := newCluster(t, "B", "C")
		for fingerprint := range uint64(1000) {
			h.take("A", fingerprint+1, 1)
		}
		answers := 0
		h.lose = func(m packet) bool {
			if m.Kind != updateReceived {
				return false
			}
			answers++
			return answers%every == 0
		}
		h.views("A", "C", "B")
		h.run(5 * time.Second)
		h.expectRoles("at the end", "A", 1, "C")
		expect(t, "buckets at C", h.nodes["C"].p.table.Len(), 1000)
	}
}
