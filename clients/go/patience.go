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

// A call that is only late would count twice if it went to another node. So before the client gives up, it pings the
// same address. Pings wait in no queue, and their answer says for which part of its time the call should keep waiting.
// A node that hangs does not answer.

// pings is what the late calls at one address share.
type pings struct {
	mu       sync.Mutex
	sent     time.Time // of the latest
	answered time.Time // when the latest one with an answer was sent
	patience float64   // its answer, from 0 to 1
	aliveAt  time.Time // when the node last showed that it lives
}

// noteAlive notes that the node has answered a call, or that an overloaded one hears it.
func (p *pings) noteAlive() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.aliveAt = time.Now()
}

// areLagging reports whether the node was alive in the given time before now, but answered no ping. Pings often need a new
// connection, which takes long if either side is overloaded. The caller must hold mu.
func (p *pings) areLagging(within time.Duration) bool {
	return time.Since(p.aliveAt) < within && time.Since(p.answered) > within
}

// attempt is one try of a call at one node.
type attempt struct {
	client         *Client
	node           *node
	call           *call
	began          time.Time
	allotted, left time.Duration // of the call's time: the node's part, and all that is left
	extended       atomic.Int64  // the most time that a ping has granted
}

// limit returns how long the attempt may take.
func (a *attempt) limit() time.Duration { return max(a.allotted, time.Duration(a.extended.Load())) }

// isNodeOverloaded reports whether the node seems overloaded, so that the attempt has got all the time that is left.
func (a *attempt) isNodeOverloaded() bool { return time.Duration(a.extended.Load()) >= a.left }

// extend returns the limit. When that is near, it pings the node at intervals.
func (a *attempt) extend(passed time.Duration) time.Duration {
	notice := a.allotted * 3 / 5
	if passed < a.limit()-notice || a.limit() >= a.left || a.call.connecting.Load() {
		return a.limit()
	}
	p := &a.node.pings
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answered.Sub(a.began) >= a.allotted/3 { // before that, the other nodes may not have noticed a hang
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

// ping notes the answer of a node, if it arrives in time.
func (c *Client) ping(n *node, sent time.Time, within time.Duration) {
	ctx, cancel := withTimeout(context.Background(), within, nil)
	defer cancel()
	defer c.leaveGeneration(c.currentGeneration(sent))
	resp, text, err := c.postOnce(ctx, n, &call{path: "/v1/ping", size: 1, answer: new(bytes.Buffer)})
	if err != nil || resp.StatusCode >= http.StatusInternalServerError {
		return
	}
	var answer struct{ Patience float64 }
	_ = json.Unmarshal(text, &answer) // any other answer grants nothing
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
