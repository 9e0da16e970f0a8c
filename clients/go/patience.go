package weir

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A call that is only late would count twice if it went to another node. So before the client gives up, it pings the same
// address. A ping waits in no queue of the node, and its answer says for which fraction of its time the call should keep waiting.
// A node that hangs does not answer.

// pings is the state of the pings to one address, which all late calls there share. mu protects its fields.
type pings struct {
	mu       sync.Mutex
	sent     time.Time // sent is when the latest ping was sent.
	answered time.Time // answered is when the latest ping that has got an answer was sent.
	patience float64   // patience is the fraction in that answer, from 0 to 1.
	aliveAt  time.Time // aliveAt is when the node last showed that it is alive.
}

// noteAlive notes that the node has answered a call, or that an overloaded node is in contact with it. An overloaded node answers
// a ping with a patience of 1 only while it is in contact with all other nodes.
func (p *pings) noteAlive() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.aliveAt = time.Now()
}

// areLagging reports whether the node has shown within the given time that it is alive, but has answered no ping. Pings often
// need a new connection, which takes long if either side is overloaded. The caller must hold mu.
func (p *pings) areLagging(within time.Duration) bool {
	return time.Since(p.aliveAt) < within && time.Since(p.answered) > within
}

// attempt is one try of a call at one node.
type attempt struct {
	client *Client
	node   *node
	call   *call
	began  time.Time
	// allotted is this node's share of the call's time, and left is all the time that the call had left at began.
	allotted, left time.Duration
	extended       atomic.Int64 // extended is the longest time that a ping has granted, or 0 before any has.
}

// limit returns how long the attempt may take.
func (a *attempt) limit() time.Duration { return max(a.allotted, time.Duration(a.extended.Load())) }

// isNodeOverloaded reports whether the node seems overloaded, because the attempt has been granted all the time that is left.
func (a *attempt) isNodeOverloaded() bool { return time.Duration(a.extended.Load()) >= a.left }

// extend returns how long the attempt may take, given the time that has passed. When that limit is near, extend pings the node at
// intervals, and their answers can raise the limit.
func (a *attempt) extend(passed time.Duration) time.Duration {
	notice := a.allotted * 3 / 5
	if passed < a.limit()-notice || a.limit() >= a.left || a.call.connecting.Load() {
		return a.limit()
	}
	p := &a.node.pings
	p.mu.Lock()
	defer p.mu.Unlock()
	// A ping from the first third of the allotted time does not count, because the other nodes may not have noticed a hang by
	// then.
	if p.answered.Sub(a.began) >= a.allotted/3 {
		granted := int64(p.patience * float64(a.left))
		if granted > int64(a.limit()) {
			a.extended.Store(granted)
			return a.limit()
		}
	}
	if passed >= a.limit() && p.areLagging(notice) {
		a.extended.Store(int64(min(passed+notice/3, a.left)))
	}
	if passed < a.limit() && time.Since(p.sent) >= notice/3 {
		p.sent = time.Now()
		go a.client.ping(a.node, p.sent, a.left)
	}
	return a.limit()
}

// ping asks a node how long late calls should wait, and stores its answer if that arrives in time.
func (c *Client) ping(n *node, sent time.Time, within time.Duration) {
	ctx, cancel := withTimeout(context.Background(), within, nil)
	defer cancel()
	defer c.leaveGeneration(c.currentGeneration(sent))
	resp, text, err := c.postOnce(ctx, n, &call{path: "/v1/ping", size: 1, answer: new(bytes.Buffer)})
	if err != nil || resp.StatusCode >= http.StatusInternalServerError {
		return
	}
	var answer struct{ Patience float64 }
	_ = json.Unmarshal(text, &answer) // Any other answer grants no time.
	if answer.Patience >= 1 {
		for _, each := range c.nodes.all {
			each.pings.noteAlive()
		}
	}
	p := &n.pings
	p.mu.Lock()
	defer p.mu.Unlock()
	if sent.After(p.answered) {
		p.answered, p.patience = sent, min(answer.Patience, 1)
	}
}
