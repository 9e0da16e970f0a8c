package limiter

// Many nodes can see a count reach a threshold, but only one may send the notice. So each threshold has two states, which are
// stored as counters in the same period and partition as the count. They are copied, saved and merged with it.
//
//	sent   the notice has been sent under this limit. Each limit has its own, because the requests of one customer can
//	       bring different ones. It is armed again when a request finds the count well below the threshold
//	above  a notice was sent, and the count is still at or above the threshold. So a new limit does not repeat a notice
//
// A take or a charge reads these states in the same message as its count. Only a change of a state needs a further message. The
// change is a take under a limit that admits it once. So exactly one request wins, on whichever node, and sends the notice.
//
// With two thresholds, that makes five checks instead of one. But a request that skipped the states could miss that the count has
// fallen, and the next notice would be lost. A bucket without notify has no states.
//
// Well below means by a fifth, and by at least 2 units: 640 for a threshold of 800. A return to an earlier limit repeats no
// notice. A request that passes two thresholds causes two notices. A large reservation causes them, too, because weir cannot
// distinguish an estimate from a real cost. In shadow mode, a threshold such as 120% works.
//
// A node that fails between setting a state and sending its notice loses that notice, and a merge causes none. If a state cannot
// be set, because its node is unreachable or full, only the request that crosses the threshold sends a notice. A later request
// may repeat it, under the same ID. So may the two sides of a split, and a node that drops states with the counts of a flood.

import (
	"weir/leaky"
)

// noticeState says whether a threshold's notice is armed (it may be sent), warned or set (it has been sent). It is stored as a
// counter, so it can only grow. Warning and setting add a step, and arming raises it to the next multiple of generationStep. The
// steps are far apart, so that the sum of several copies after a split keeps its meaning.
type noticeState int64

const (
	// warnStep is added for a notice about a large request that was refused well below the limit. The notice is still due when
	// the quota runs out.
	warnStep noticeState = 1
	// setStep is added when the notice is sent.
	setStep noticeState = 16
	// generationStep separates the generations of a state. Each arming begins a new one.
	generationStep noticeState = 256
)

func (s noticeState) generation() noticeState { return s - s%generationStep }
func (s noticeState) isArmed() bool           { return s%generationStep == 0 }
func (s noticeState) isSet() bool             { return s%generationStep >= setStep }

// noticeCounter is the counter that stores a [noticeState], as one request has read it.
//
// A notice reports that a count has reached a percentage of its limit. Its state is a counter, so that only one node sends it.
type noticeCounter struct {
	check leaky.Check // check reads the counter, and changes nothing.
	// value is what the request has read, plus the changes that it and the earlier requests decided together with it are about to
	// make.
	value noticeState
}

// watch is one threshold of one check, with the states of its notice.
type watch struct {
	step    int // step is the check's index in the plan's Periods.
	percent int // percent is the threshold, as a percentage of the limit.
	// sent says whether the notice has been sent under this limit, and above whether the customer has stayed at or above the
	// threshold since.
	sent, above noticeCounter
	// read is true if a node has answered for both states. Otherwise the request neither changes them nor sends the notice.
	read bool
}

// raise adds units to the local value, and returns the take that does the same at the holder. That take is refused if the stored
// state is already above highest, which means that another request has made the change.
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

// watchThresholds fills i.watches with the thresholds that the request can reach.
func (i *Item) watchThresholds() {
	i.watches = i.watches[:0]
	for n := range i.plan.Periods {
		s := &i.plan.Periods[n]
		c := &i.plan.Checks[s.At]
		thresholds := i.plan.Buckets[s.At].Notify
		if thresholds == nil || !i.counts() || s.Unlimited || c.Rule.Bans() {
			continue
		}
		// The reader is a ban, because a ban reports its count and changes nothing under any action. In shadow mode it refuses
		// nothing either.
		reader := noticeCounter{check: leaky.Check{Partition: c.Partition, Rule: withLimit(c.Rule, 0), PeekOnly: true, Shadow: true}}
		reader.check.Billed = true // A false approximate count would suppress a notice.
		for _, percent := range thresholds {
			i.watches = append(i.watches, watch{step: n, percent: percent, sent: reader, above: reader})
			w := &i.watches[len(i.watches)-1]
			w.sent.check.Fingerprint = leaky.NoticeOf(c.Fingerprint, percent, c.Rule.Limit())
			w.above.check.Fingerprint = leaky.NoticeOf(c.Fingerprint, percent, 0)
		}
	}
}

// addNoticeChecks inserts the checks that read the notices' states into the transaction. They come before their count, because a
// refusal ends a take.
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

// removeNoticeChecks undoes addNoticeChecks. It copies the states from their outcomes into i.watches, and leaves the transaction
// with the checks of the plan.
func (i *Item) removeNoticeChecks() {
	if len(i.watches) == 0 {
		return
	}
	t := &i.txn
	next := 0 // next is an index into the transaction.
	for at := range i.plan.Checks {
		for n := range i.watches {
			if w := &i.watches[n]; i.plan.Periods[w.step].At == at {
				w.sent.value = noticeState(t.Outcomes[next].Excess)
				w.above.value = noticeState(t.Outcomes[next+1].Excess)
				w.read = t.Outcomes[next].Computed() // One node answers for both.
				next += 2
			}
		}
		t.Outcomes[at] = t.Outcomes[next]
		// The engine may have redirected the check to the window of another plan.
		i.plan.Checks[at] = t.Checks[next]
		next++
	}
	t.Outcomes = t.Outcomes[:len(i.plan.Checks)]
	t.Checks = i.plan.Checks
}
