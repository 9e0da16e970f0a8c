package limiter

// Whether a notice is due depends on two marks for each threshold. They are counters of the same period and partition as
// the count, so they are copied, saved and merged with it.
//
//	sent   the notice has been sent under this limit. Each limit has its own, because the requests of one customer can
//	       bring different ones. It is armed again when a request finds the count well below the threshold
//	above  the customer was told, and is still at or above the threshold. So a new limit does not repeat a notice
//
// A take or a charge reads its marks in the same message as its count. Only a change of a mark needs a further one. A change
// is a take under a limit that admits it once, so of all nodes and requests one wins, and sends the notice.
//
// With two thresholds, that makes five checks instead of one. But a request that skipped its marks could miss that the count
// has fallen, and the next notice would be lost. A bucket without notify reads none.
//
// Well below means by a fifth, and by at least 2 units: 640 for a threshold of 800. A return to an earlier limit
// repeats nothing. A request that passes two thresholds causes two notices. A large reservation causes them, too,
// because weir cannot tell an estimate from a real cost. In shadow mode, a threshold such as 120% works.
//
// A node that fails between setting a mark and sending its notice loses that notice, and a merge causes none. If a mark
// cannot be set, because its node is unreachable or full, only the request that crosses the threshold sends a notice. A
// later request may repeat it, under the same ID. So may the two sides of a split, and a node that drops marks with the
// counts of a flood.

import (
	"weir/leaky"
)

// noticeState is the value of a mark's counter, and says whether the mark is armed, warned or set. A counter only grows, so each change adds a
// step, and arming raises it to the next multiple of generationStep. The steps leave space for the sum of several copies after a split.
type noticeState int64

const (
	warnStep       noticeState = 1   // a request was refused well below the limit, so the notice is due once more
	setStep        noticeState = 16  // the notice was sent
	generationStep noticeState = 256 // the mark was armed again
)

func (s noticeState) generation() noticeState { return s - s%generationStep }
func (s noticeState) isArmed() bool           { return s%generationStep == 0 }
func (s noticeState) isSet() bool             { return s%generationStep >= setStep }

// noticeCounter is a mark as a request has read it.
type noticeCounter struct {
	check leaky.Check // check reads the mark's counter, and changes nothing.
	value noticeState // value is what the request has read, plus the changes that it and earlier requests of its stage are about to make.
}

// watch is one threshold of one check.
type watch struct {
	step        int           // step is the check's index in the plan's Periods.
	percent     int           // percent is the threshold, as a percentage of the limit.
	sent, above noticeCounter // sent and above are the threshold's two marks, which the top of this file explains.
	read        bool          // read is true if a node has answered for both marks.
}

// raise adds units to the mark, and returns the take that does so at the holder unless the mark is beyond highest.
func (n *noticeCounter) raise(units, highest noticeState) leaky.Check {
	n.value += units
	c := n.check
	rule := withLimit(c.Rule, int64(highest+units))
	return leaky.Check{Partition: c.Partition, Fingerprint: c.Fingerprint, Rule: rule, Cost: int64(units), Billed: c.Billed}
}

func (n *noticeCounter) warn() leaky.Check { return n.raise(warnStep, n.value.generation()) }
func (n *noticeCounter) set() leaky.Check  { return n.raise(setStep, n.value.generation()+setStep-1) }
func (n *noticeCounter) arm() leaky.Check {
	return n.raise(generationStep-n.value%generationStep, n.value)
}

// watchThresholds lists the thresholds that the request can reach.
func (i *Item) watchThresholds() {
	i.watches = i.watches[:0]
	for n := range i.plan.Periods {
		s := &i.plan.Periods[n]
		c := &i.plan.Checks[s.At]
		thresholds := i.plan.Buckets[s.At].Notify
		if thresholds == nil || !i.counts() || s.Unlimited || c.Rule.Bans() {
			continue
		}
		// Under any action, a ban reports its count and changes nothing. As a shadow it refuses nothing either.
		reader := noticeCounter{check: leaky.Check{Partition: c.Partition, Rule: withLimit(c.Rule, 0), PeekOnly: true, Shadow: true}}
		reader.check.Billed = true // a false estimate would suppress a notice
		for _, percent := range thresholds {
			i.watches = append(i.watches, watch{step: n, percent: percent, sent: reader, above: reader})
			w := &i.watches[len(i.watches)-1]
			w.sent.check.Fingerprint = leaky.NoticeOf(c.Fingerprint, percent, c.Rule.Limit())
			w.above.check.Fingerprint = leaky.NoticeOf(c.Fingerprint, percent, 0)
		}
	}
}

// addNoticeChecks puts the checks of the marks into the transaction. They come before their count, because a refusal ends a take.
func (i *Item) addNoticeChecks() {
	if len(i.watches) == 0 {
		return
	}
	i.checksWithNotices = i.checksWithNotices[:0]
	for at := range i.plan.Checks {
		if at == i.plan.Leading {
			i.txn.Leading = len(i.checksWithNotices)
		}
		for n := range i.watches {
			if w := &i.watches[n]; i.plan.Periods[w.step].At == at {
				i.checksWithNotices = append(i.checksWithNotices, w.sent.check, w.above.check)
			}
		}
		i.checksWithNotices = append(i.checksWithNotices, i.plan.Checks[at])
	}
	i.txn.Checks = i.checksWithNotices
}

// removeNoticeChecks reads the outcomes of the marks, and leaves the transaction with the checks of the plan.
func (i *Item) removeNoticeChecks() {
	if len(i.watches) == 0 {
		return
	}
	t := &i.txn
	next := 0 // in the transaction
	for at := range i.plan.Checks {
		for n := range i.watches {
			if w := &i.watches[n]; i.plan.Periods[w.step].At == at {
				w.sent.value = noticeState(t.Outcomes[next].Excess)
				w.above.value = noticeState(t.Outcomes[next+1].Excess)
				w.read = t.Outcomes[next].Computed() // they are in one group
				next += 2
			}
		}
		t.Outcomes[at] = t.Outcomes[next]
		i.plan.Checks[at] = t.Checks[next] // the engine may have pointed it at the window of another plan
		next++
	}
	t.Outcomes = t.Outcomes[:len(i.plan.Checks)]
	t.Checks = i.plan.Checks
}
