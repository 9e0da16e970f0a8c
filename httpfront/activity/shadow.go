package activity

import (
	"hash/maphash"
	"strings"
)

// Skip counts the requests that a bucket in shadow mode has skipped because they lacked a field. They would fail if the bucket
// were enforced.
type Skip struct {
	Bucket   string `json:"bucket"`
	Needs    string `json:"needs"` // Needs is the field that the requests lack.
	Requests uint64 `json:"requests"`
}

// ObserveShadow counts a request that a bucket in shadow mode would have refused. The caller may be 0, and the params may be
// empty.
func (r *Tracker) ObserveShadow(caller uint64, params string) {
	if caller != 0 {
		r.shadowCallers.add(caller, nil)
	}
	if params != "" {
		r.shadowKeys.add(maphash.String(r.seed, params), []byte(params))
	}
}

// ObserveSkip counts a request that lacks a field for a bucket in shadow mode.
func (r *Tracker) ObserveSkip(bucket, needs string) {
	name := needs + " " + bucket
	r.skipped.add(maphash.String(r.seed, name), []byte(name))
}

// listShadows adds to t the callers and keys that buckets in shadow mode would have refused, and the requests that they have
// skipped. The caller must hold r.mu.
func (r *Tracker) listShadows(t *Top) {
	var callers, keys, skipped counts
	for s := range r.steps {
		callers.addAll(s.ShadowCallers)
		keys.addAll(s.ShadowKeys)
		skipped.addAll(s.Skipped)
	}
	for _, hash := range callers.ranked(20) {
		t.ShadowCallers = append(t.ShadowCallers, Caller{Hash: hash, Refused: callers[hash]})
	}
	for _, params := range keys.ranked(20) {
		t.ShadowKeys = append(t.ShadowKeys, Key{params, keys[params]})
	}
	for _, name := range skipped.ranked(20) {
		needs, bucket, _ := strings.Cut(name, " ")
		t.ShadowSkipped = append(t.ShadowSkipped, Skip{bucket, needs, skipped[name]})
	}
}
