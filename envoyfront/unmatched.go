package envoyfront

import (
	"strings"
	"sync"
	"time"

	"weir/limiter"
	"weir/policy"
)

// logUnmatched logs the domain and the keys of descriptors that have no limit. It leaves out their values, which are private.
func (f *Front) logUnmatched(domain string, descriptors []policy.Descriptor, results []limiter.DescriptorResult) {
	if _, known := f.config.Limiter.Policy().Domain(domain); !known {
		f.config.Log.Warn("a gateway names an unknown domain, so no limit applies; GET /rlconfig lists the rules", "domain", shorten(domain))
		return
	}
	for i := range results {
		if r := &results[i]; r.Rule != nil || r.Counts() {
			continue
		}
		var keys []string
		for _, e := range descriptors[i].Entries {
			keys = append(keys, e.Key)
		}
		// This is no warning, because a descriptor without a limit is often intended.
		if s := (series{domain, shorten(strings.Join(keys, ","))}); f.unmatched.isNew(s) {
			f.config.Log.Info("a descriptor has no limit: no rule matches, or another replaces it", "domain", domain, "keys", s.descriptor)
		}
	}
}

// shorten truncates a client's text for the log.
func shorten(text string) string {
	if len(text) > maxLabel {
		return strings.ToValidUTF8(text[:maxLabel], "") + "…"
	}
	return text
}

const maxUnmatched = 100 // log lines an hour

// hourlyFilter lets each series be logged once an hour, and at most maxUnmatched of them. The zero value is ready.
type hourlyFilter struct {
	mu    sync.Mutex
	since time.Time // since is when the hour of seen began. mu protects both.
	seen  map[series]bool
}

// isNew reports whether s should be logged now, and if so remembers it for the rest of the hour.
func (l *hourlyFilter) isNew(s series) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) >= time.Hour {
		l.since, l.seen = time.Now(), make(map[series]bool)
	}
	if l.seen[s] || len(l.seen) == maxUnmatched {
		return false
	}
	l.seen[s] = true
	return true
}
