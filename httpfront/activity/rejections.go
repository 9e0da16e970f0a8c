package activity

import "strings"

// A healthy API has invalid requests, too, for example from visitors without an API key. So a bucket counts as broken only if
// nearly all of its requests lack a value. The alert WeirRejectsRequests has the same bounds.
const (
	leastRejected     = 6 // rejected requests in a minute
	rejectedPerServed = 9
)

// Rejection has the requests that were invalid because they lacked a value for a bucket.
type Rejection struct {
	Bucket   string `json:"bucket"`
	Needs    string `json:"needs"` // Needs is the field that the requests lack.
	Requests uint64 `json:"requests"`
}

// updateRejections adds the node's new rejections and decisions to a step. There may be thousands of buckets, so it keeps the
// decisions only for the busiest buckets, and for those in r.watched. The caller must hold r.mu.
func (r *Tracker) updateRejections(s *step) {
	if r.config.Rejected == nil {
		return
	}
	totals := make(map[string]uint64)
	for _, each := range r.config.Rejected() {
		totals[each.Needs+" "+each.Bucket] = each.Requests
	}
	r.lastRejected = s.Rejected.addGrowth(r.lastRejected, totals)
	r.watch(s.Rejected)
	var grown counts
	r.lastServed = grown.addGrowth(r.lastServed, r.config.Decided())
	busiest := grown.top(perStep)
	for bucket, n := range grown {
		if r.watched[bucket] || busiest[bucket] > 0 {
			s.Served.add(bucket, n)
		}
	}
}

// watch adds the buckets of the rejections to r.watched. The caller must hold r.mu.
func (r *Tracker) watch(rejected counts) {
	for name := range rejected {
		_, bucket, _ := strings.Cut(name, " ")
		r.watched[bucket] = true
	}
}

// Broken returns the last minute's rejections on all nodes, for each bucket that has rejected nearly all of its requests. Call
// Update first.
func (r *Tracker) Broken() []Rejection {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.broken()
}

func (r *Tracker) broken() (broken []Rejection) {
	var rejected, served, byBucket counts
	for _, h := range r.histories() {
		for number := r.current - minute; number < r.current; number++ {
			rejected.addAll(h.at(number).Rejected)
			served.addAll(h.at(number).Served)
		}
	}
	all := listRejections(rejected, len(rejected))
	for _, each := range all {
		byBucket.add(each.Bucket, each.Requests)
	}
	for _, each := range all {
		n := byBucket[each.Bucket]
		if n >= leastRejected && n > rejectedPerServed*served[each.Bucket] {
			broken = append(broken, each)
		}
	}
	return broken
}

// listRejections returns the n most frequent rejections.
func listRejections(rejected counts, n int) (list []Rejection) {
	for _, name := range rejected.ranked(n) {
		needs, bucket, _ := strings.Cut(name, " ")
		list = append(list, Rejection{bucket, needs, rejected[name]})
	}
	return list
}
