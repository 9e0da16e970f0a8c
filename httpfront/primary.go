package httpfront

import (
	"net/http"

	"weir/httpfront/internal/server"
)

// isPrimary reports whether clients should send all their calls to this node.
func (f *Front) isPrimary() bool { return f.config.Cluster.ServesAsPrimary() && !f.server.Draining() }

// announce adds the primary's header to a successful answer. An answer with hints already has that header from [Front.hint].
//
// The primary announces itself with a Weir-Hop that names it twice. That is also a correct hint, whereas a further header would
// take the Go client off its fast path.
func (f *Front) announce(a server.Answer) server.Answer {
	if a.Status == http.StatusOK && a.Headers == nil && f.isPrimary() {
		a.Headers = f.hintFor(owners{first: f.config.Cluster.Self()})
	}
	return a
}
