package httpfront

import (
	"net/url"
	"slices"
	"sync"

	"weir/httpfront/internal/server"
	"weir/limiter"
)

// hints caches the headers that direct a client to a better node.
//
// A client saves a hop between nodes if it sends a call to the node that owns the request's bucket. A hint is a header that names
// that node.
type hints struct {
	mu       sync.Mutex
	byOwners map[owners][]server.Header // byOwners caches the headers, and is emptied at maxHints. mu protects it.
}

// owners are the nodes that a hint names. Either may be empty.
type owners struct {
	// first owns the request's first bucket. It is empty if this node is the owner, except that the primary always names itself.
	first  string
	shared string // shared owns a bucket in which several callers count.
}

// maxHints bounds the cache, because members come and go. It suffices for all pairs of fifty members.
const maxHints = 4096

// hint returns the headers that name the owners of a request's buckets. It returns nil unless the call has exactly one request.
func (f *Front) hint(items []limiter.Item) []server.Header {
	if len(items) != 1 {
		return nil
	}
	self := f.config.Cluster.Self()
	o := owners{f.limiter.FirstOwner(&items[0]), f.limiter.SharedOwner(&items[0])}
	if f.isPrimary() {
		o.first = self
	} else if o.first == self {
		o.first = ""
	}
	if o.shared == self && len(f.config.Cluster.View().Members()) == 1 {
		o.shared = "" // There is no other node to ask.
	}
	if o == (owners{}) {
		return nil
	}
	return f.hintFor(o)
}

// hintFor returns the headers that name the owners. The caller must not change them.
func (f *Front) hintFor(o owners) []server.Header {
	self := f.config.Cluster.Self()
	h := &f.hints
	h.mu.Lock()
	defer h.mu.Unlock()
	headers := h.byOwners[o]
	if headers == nil {
		if h.byOwners == nil || len(h.byOwners) == maxHints {
			h.byOwners = make(map[owners][]server.Header)
		}
		headers = slices.Clip(appendHint(appendHint(nil, "Weir-Hop", self, o.first), "Weir-Shared", self, o.shared))
		h.byOwners[o] = headers
	}
	return headers
}

func appendHint(dst []server.Header, name, self, owner string) []server.Header {
	if owner == "" {
		return dst
	}
	return append(dst, server.Header{Name: name, Value: url.QueryEscape(self) + " " + url.QueryEscape(owner)})
}
