package weir

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
)

// maxPaths is how many paths of a node the client remembers. Each operation has one.
const maxPaths = 1000

// foreignError is a status other than a rejection, from a server other than weir.
type foreignError struct{ error }

// isForeign reports whether err shows that a server other than weir has answered.
func isForeign(err error) bool {
	if p, ok := errors.AsType[*Problem](err); ok {
		return strings.HasPrefix(p.Detail, notFromWeir)
	}
	_, hasStatus := errors.AsType[foreignError](err)
	isNotHTTP := strings.Contains(err.Error(), "malformed HTTP") // net/http has no type for this error.
	return hasStatus || isNotHTTP || errors.Is(err, errNotWeir)
}

// noteResponder notes whether weir or another server has answered a try, and returns the try's error.
//
// A proxy without healthy nodes may answer 404, so that is a failure of the node if weir has served the path there.
// Any other 4xx stays a rejection, because a visitor might cause it.
func (c *Client) noteResponder(n *node, call *call, err error) error {
	if err == nil {
		n.served.add(call.path)
		c.dialer.dns.noteWeir(call.peer)
		return nil
	}
	if !isForeign(err) {
		return err
	}
	if c.dialer.dns.noteForeignServer(call.peer) {
		c.closeIdle()
	}
	if p, ok := errors.AsType[*Problem](err); ok && p.Status == http.StatusNotFound && n.served.has(call.path) {
		return fmt.Errorf("%s answered with HTTP 404, as a proxy without healthy nodes does", n.url)
	}
	return err
}

// pathSet holds up to maxPaths paths.
type pathSet struct {
	mu    sync.Mutex
	paths map[string]bool
}

func (s *pathSet) add(path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paths == nil {
		s.paths = make(map[string]bool)
	}
	if len(s.paths) < maxPaths {
		s.paths[path] = true
	}
}

func (s *pathSet) has(path string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.paths[path]
}
