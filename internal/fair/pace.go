package fair

import "time"

const (
	paceSlice   = 2 * time.Millisecond
	lateWake    = 2 * time.Millisecond // A nap that ends later than planned by this much shows that the cores are busy.
	longestNap  = 20 * time.Millisecond
	longestRest = 200 * time.Millisecond
)

// Pacer makes an operator's long job, such as an import, give way to decisions. The job runs in slices of two milliseconds. It
// takes at most two thirds of a core, or a fifth while the cores are busy, for example with garbage collection. [Yield] is not
// enough: it leaves the core busy, and Go then polls the network only every 10 ms. The zero Pacer is ready to use.
//
// The pauses make an import about a third longer. Without the longer pauses for busy cores, the p99 of decisions on a node with
// one core is about twenty times as high.
type Pacer struct {
	awake time.Time           // awake is when the present slice began. It is zero before the first Rest.
	steps uint8               // steps counts the calls of Step, and wraps around.
	sleep func(time.Duration) // sleep is nil outside tests.
}

// Rest sleeps if the job has run for a slice. Loops call it for each element.
func (p *Pacer) Rest() {
	now := time.Now()
	if p.awake.IsZero() {
		p.awake = now
	}
	worked := now.Sub(p.awake)
	if worked < paceSlice {
		return
	}
	least, most := min(worked/2, longestRest), min(4*worked, longestRest)
	for {
		late := p.nap(min(least, longestNap))
		rested := time.Since(now)
		enough := rested >= least && late < lateWake
		if enough || rested >= most {
			break
		}
	}
	p.awake = time.Now()
}

// Step is Rest for loops whose elements take hardly longer than reading the clock. It reads the clock only at every 256th call.
func (p *Pacer) Step() {
	if p.steps++; p.steps == 0 {
		p.Rest()
	}
}

// nap sleeps, and returns how late it woke up.
func (p *Pacer) nap(d time.Duration) time.Duration {
	sleep := time.Sleep
	if p.sleep != nil {
		sleep = p.sleep
	}
	began := time.Now()
	sleep(d)
	return time.Since(began) - d
}
