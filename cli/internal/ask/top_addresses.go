package ask

import (
	"cmp"
	"slices"
	"sync"

	"weir/limiter/customers"
)

// findAddresses asks where the listed callers come from, as the status page does, and returns a remark for each hash.
// The questions are concurrent, so that a silent member delays the command only once.
func (p *AdminPort) findAddresses(t *top) map[string]string {
	var hashes []string
	for _, c := range slices.Concat(t.Callers, t.ShadowCallers) {
		hashes = append(hashes, c.Hash)
	}
	slices.Sort(hashes)

	remarks := make(map[string]string)
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, hash := range slices.Compact(hashes) {
		port := *p
		asking.Go(func() {
			found, _, err := port.why(&Caller{Hash: hash}, &search{})
			if err != nil { // the list is useful without addresses
				return
			}
			mu.Lock()
			defer mu.Unlock()
			remarks[hash] = describeOrigin(slices.Concat(found.Refusals, found.Shadow))
		})
	}
	asking.Wait()
	return remarks
}

// describeOrigin names the address of a caller's most frequent refusal, or returns "". It reorders the refusals.
func describeOrigin(refusals []customers.Refusal) string {
	refusals = slices.DeleteFunc(refusals, func(r customers.Refusal) bool { return r.IP == "" })
	if len(refusals) == 0 {
		return ""
	}
	slices.SortStableFunc(refusals, func(a, b customers.Refusal) int { return cmp.Compare(b.Count, a.Count) })
	// The refusals of an address include those of accounts that come from there.
	if i := slices.IndexFunc(refusals, func(r customers.Refusal) bool { return r.Credential == "" }); i >= 0 {
		return " (address " + refusals[i].IP + ")"
	}
	return " (from " + refusals[0].IP + ")"
}
