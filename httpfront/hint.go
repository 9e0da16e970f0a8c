package httpfront

import (
	"net/url"
	"sync"

	"weir/httpfront/server"
	"weir/limiter"
)

// hints has the headers that tell a client which node would have saved a hop.
type hints struct {
	mu      sync.Mutex
	byOwner map[string][]server.Header
}

const maxHints = 1024 // members come and go

// hint returns the headers for a call with a single request that another node owns.
func (f *Front) hint(items []limiter.Item) []server.Header {
	if len(items) != 1 {
		return nil
	}
	self, owner := f.config.Cluster.Self(), f.limiter.FirstOwner(&items[0])
	if owner == "" || owner == self {
		return nil
	}
	h := &f.hints
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byOwner[owner] == nil {
		if h.byOwner == nil || len(h.byOwner) == maxHints {
			h.byOwner = make(map[string][]server.Header)
		}
		h.byOwner[owner] = []server.Header{{Name: "Weir-Hop", Value: url.QueryEscape(self) + " " + url.QueryEscape(owner)}}
	}
	return h.byOwner[owner]
}
