package sketch

// Errors says how often the sketch counts far too much. Each fraction is the highest of any class.
type Errors struct {
	// Inflated is the fraction of unused keys that seem to have spent at least a third of their limit. It rises well before
	// Exhausted.
	Inflated float64
	// Exhausted is the fraction of unused keys that seem to have spent their whole limit.
	Exhausted float64
	// ForgottenRefunds is the number of credits that the sketch has dropped for lack of space, and whose units still count. A
	// credit is what one key has given back in one grid.
	ForgottenRefunds int64
}

// Errors measures how far the sketch counts too much, by reading the counts of a sample of unused keys.
func (s *Sketch) Errors(now int64) (worst Errors) {
	tried := make(map[Class]bool)
	for _, g := range s.all() {
		if g.neededUntil.Load() > now {
			worst.ForgottenRefunds += int64(g.displacedCredits.Load())
		}
		class := Class{Group: g.group, bits: g.bits, limit: g.limit.Load()}
		if tried[class] {
			continue
		}
		tried[class] = true
		e := s.errorsOf(class, now)
		worst.Inflated = max(worst.Inflated, e.Inflated)
		worst.Exhausted = max(worst.Exhausted, e.Exhausted)
	}
	return worst
}

// errorsOf measures the errors of one class, with the lowest keys as its sample. Real keys are hashes, so none of these is in
// use.
func (s *Sketch) errorsOf(class Class, now int64) Errors {
	const sample = 2000
	var inflated, exhausted float64
	for key := range uint64(sample) {
		units, _ := s.Count(class, key, now, 0)
		if 3*units >= int64(class.limit) {
			inflated++
		}
		if units >= int64(class.limit) {
			exhausted++
		}
	}
	return Errors{Inflated: inflated / sample, Exhausted: exhausted / sample}
}
