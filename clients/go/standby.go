package weir

import "time"

// While there is a primary, requests reach no other node. Tests then keep the addresses of the other nodes confirmed, and show
// whether those could take over.

// standbyInterval is the time between two tests of a node beside a primary. It must be below maxUnconfirmed.
const standbyInterval = time.Minute

// isStandby reports whether a healthy node gets no calls because of a primary. The caller must hold p.mu.
func (p *nodePool) isStandby(n *node) bool {
	return p.hasPrimary() && n != p.primary && !n.failed
}

// isStandbyDue reports whether a node beside a primary should get a test. The caller must hold p.mu.
func (p *nodePool) isStandbyDue(n *node, now time.Time) bool {
	return p.isStandby(n) && now.Sub(n.tested) >= standbyInterval
}

// reportStandby logs that a node beside a primary has failed its test. It does so only once, until the node has answered again.
func (c *Client) reportStandby(n *node, err error) {
	if c.nodes.noteStandby(n, err) {
		attributes := withRemedy(err, "node", n.url, "error", err)
		c.log.Warn("cannot use a weir node beside the primary; check the node, DNS and firewalls", attributes...)
	}
}

func (p *nodePool) noteStandby(n *node, err error) (warn bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		n.warned = false
		return false
	}
	if n.warned || !p.isStandby(n) {
		return false
	}
	n.warned = true
	return true
}
